package main

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"io"
	"log"
	"maps"
	"os"
	"path/filepath"
	"sync"
)

// Records maps keys to their records.
type Records map[string]Record

// A storage has a node's records in memory, and each change of them in a log that only grows.
type storage struct {
	mu      sync.Mutex
	records Records
	file    *os.File
}

func openStorage(dir string) (*storage, error) {
	file, err := os.OpenFile(filepath.Join(dir, "log"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(file)
	if err != nil {
		return nil, err
	}

	s, intact := &storage{records: Records{}, file: file}, 0
	for line := range bytes.Lines(data) {
		var changed Records
		if !bytes.HasSuffix(line, []byte("\n")) || json.Unmarshal(line, &changed) != nil {
			break // a crash has torn the last write
		}
		maps.Copy(s.records, changed)
		intact += len(line)
	}

	folder, err := os.Open(dir) // a new file survives a power loss only if its folder is synced
	if err != nil {
		return nil, err
	}
	return s, errors.Join(file.Truncate(int64(intact)), file.Sync(), folder.Sync(), folder.Close())
}

func (s *storage) get(key string) Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.records[key]
}

func (s *storage) all() Records {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.records)
}

// write applies a client's write, and returns the new record.
func (s *storage) write(key, actor string, read Vector, value *string) Record {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commit(Records{key: s.records[key].write(actor, read, value)})
	return s.records[key]
}

// merge adds the records of another node.
func (s *storage) merge(records Records) {
	s.mu.Lock()
	defer s.mu.Unlock()

	changed := Records{}
	for key, r := range records {
		if merged := s.records[key].merge(r); !merged.equals(s.records[key]) {
			changed[key] = merged
		}
	}
	if len(changed) > 0 {
		s.commit(changed)
	}
}

// forget drops a record that has been handed off, unless it has changed since. A restart brings the
// record back from the log, and it is then handed off again.
func (s *storage) forget(key string, handedOff Record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.records[key].equals(handedOff) {
		delete(s.records, key)
	}
}

// commit makes records durable, and then visible. The caller holds the lock.
func (s *storage) commit(changed Records) {
	line, err := json.Marshal(changed)
	if err == nil {
		_, err = s.file.Write(append(line, '\n'))
	}
	if err = errors.Join(err, s.file.Sync()); err != nil {
		log.Fatalf("write the log: %v", err) // its end is unknown, so nothing may be appended
	}
	maps.Copy(s.records, changed)
}
