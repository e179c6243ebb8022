package logs

import (
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness/runner/monitor"
)

// lineBytesMax is how many bytes of a line are shown.
const lineBytesMax = 16 << 10

// A logSource reads a log together with its times.
type logSource struct {
	name  string
	files []*os.File
	log   *bufio.Reader
	times *bufio.Scanner

	at    int64 // time of the current line, in milliseconds
	text  string
	ended bool
}

// openSources opens the timestamped logs in a folder, and reads the first line of each. The caller
// closes them, even after an error.
func openSources(dir string) (all []*logSource, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), monitor.TimesExt)
		isLog := func(e fs.DirEntry) bool { return e.Name() == name }
		if !ok || !slices.ContainsFunc(entries, isLog) {
			continue
		}

		s := &logSource{name: name}
		all = append(all, s)
		for _, file := range []string{name, e.Name()} {
			f, err := os.Open(filepath.Join(dir, file))
			if err != nil {
				return all, err
			}
			s.files = append(s.files, f)
		}

		s.log, s.times = bufio.NewReaderSize(s.files[0], lineBytesMax), bufio.NewScanner(s.files[1])
		if err := s.advance(); err != nil {
			return all, err
		}
	}
	return all, err
}

// advance reads the next line. One without a time gets that of the line before.
func (s *logSource) advance() error {
	line, err := s.log.ReadSlice('\n')
	s.text, s.ended = strings.TrimRight(string(line), "\r\n"), len(line) == 0
	if errors.Is(err, bufio.ErrBufferFull) {
		s.text += " … (the rest is in logs/" + s.name + ")"
	}

	for errors.Is(err, bufio.ErrBufferFull) {
		_, err = s.log.ReadSlice('\n')
	}

	if strings.Contains(s.text, "\x1b") {
		s.text = colourCodes.ReplaceAllString(s.text, "")
	}
	if s.times.Scan() {
		if at, err := strconv.ParseInt(s.times.Text(), 10, 64); err == nil {
			s.at = at
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

var colourCodes = regexp.MustCompile("\x1b\\[[0-9;]*m")

func (s *logSource) close() {
	for _, f := range s.files {
		_ = f.Close() // it was only read
	}
}
