package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"io/fs"
	"testing"
	"testing/fstest"
)

func TestArchiveIsSortedAndIgnoresTheUmask(t *testing.T) {
	var file bytes.Buffer
	if err := writeTarGz(&file, fstest.MapFS{
		".":    {Mode: fs.ModeDir | 0o700},
		"tmp":  {Mode: fs.ModeDir | fs.ModeSticky | 0o777},
		"run":  {Mode: 0o700, Data: []byte("code")},
		"link": {Mode: fs.ModeSymlink | 0o777, Data: []byte("run")},
		"doc":  {Mode: 0o666, Data: []byte("text")},
	}, "v1"); err != nil {
		t.Fatal(err)
	}
	unzipped, err := gzip.NewReader(&file)
	if err != nil {
		t.Fatal(err)
	}
	got, archive := "", tar.NewReader(unzipped)
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		content, rerr := io.ReadAll(archive)
		if err != nil || rerr != nil {
			t.Fatal(err, rerr)
		}
		got += fmt.Sprintf("%s %o %d:%d %q %q\n", h.Name, h.Mode, h.Uid, h.Gid, h.Linkname, content)
	}
	const want = `v1/ 755 0:0 "" ""
v1/doc 644 0:0 "" "text"
v1/link 755 0:0 "run" ""
v1/run 755 0:0 "" "code"
v1/tmp/ 1777 0:0 "" ""
`
	if got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
