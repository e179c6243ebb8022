package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// A replica keeps the newest version of each key in memory, and all versions in a log.
type replica struct {
	mu       sync.Mutex
	versions map[string]version
	file     *os.File
	buffer   *bufio.Writer
	syncs    bool
}

func openReplica(dir string, syncs bool) (*replica, error) {
	file, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}

	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	data, err := io.ReadAll(file)
	if err = errors.Join(err, file.Sync(), folder.Sync(), folder.Close()); err != nil {
		return nil, err
	}

	r := &replica{versions: map[string]version{}, file: file, buffer: bufio.NewWriterSize(file, 1<<20), syncs: syncs}
	for line := range bytes.SplitSeq(data, []byte("\n")) {
		var v version
		sum, record, _ := bytes.Cut(line, []byte(" "))
		if string(sum) == fmt.Sprint(crc32.ChecksumIEEE(record)) && json.Unmarshal(record, &v) == nil {
			r.versions[string(v.Key)] = v
		}
	}

	go func() {
		for range time.Tick(30 * time.Second) {
			r.mu.Lock()
			r.flush()
			r.mu.Unlock()
		}
	}()
	return r, nil
}

// merge stores a version if it is newer, and returns the newest.
func (r *replica) merge(v version) version {
	r.mu.Lock()
	defer r.mu.Unlock()

	if v.Time > r.versions[string(v.Key)].Time {
		record, _ := json.Marshal(v)
		fmt.Fprintf(r.buffer, "\n%d %s\n", crc32.ChecksumIEEE(record), record)
		if r.syncs {
			r.flush()
		}
		r.versions[string(v.Key)] = v
	}
	return r.versions[string(v.Key)]
}

func (r *replica) flush() {
	if err := errors.Join(r.buffer.Flush(), r.file.Sync()); err != nil {
		log.Fatal(err)
	}
}
