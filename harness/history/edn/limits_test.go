package edn

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"cartwheel/harness/history"
)

// repeatingReader is a reader that repeats its text forever.
type repeatingReader struct {
	text  string
	given int
}

func (r *repeatingReader) Read(p []byte) (int, error) {
	n := copy(p, r.text[r.given%len(r.text):])
	r.given += n
	return n, nil
}

// hasMemoryCap reports whether this process has a memory cap. If not, it runs the test in a child
// process with one. The race detector needs more address space than any useful cap allows.
func hasMemoryCap(t *testing.T) bool {
	info, _ := debug.ReadBuildInfo()
	if os.Getenv("UNDER_CAP") != "" || runtime.GOOS != "linux" ||
		slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return true
	}
	child := exec.CommandContext(t.Context(), "sh",
		"-c", `ulimit -d 1500000 && exec "$@"`, "sh", os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "UNDER_CAP=1", "GOGC=100")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v: %.2000s", err, out)
	}
	return false
}

func TestEveryFormatRefusesAnEndlessOperation(t *testing.T) {
	if !hasMemoryCap(t) {
		return
	}

	asEDN := func(r io.Reader) error { _, _, err := readAll(r, Options{}); return err }
	asJSON := func(r io.Reader) error { _, _, err := collectOps(LoadJSON(r, Options{})); return err }
	ours := func(r io.Reader) error { _, err := history.ReadValues(r); return err }
	const write = "{:process 0 :type :invoke :f :write :value "
	for _, c := range []struct {
		read        func(io.Reader) error
		begin, rest string
		want        error
	}{
		{asEDN, write + `"`, "x", history.ErrTooLong},
		{asEDN, "0\t:invoke\t:write\t1\n", "x", history.ErrTooLong},
		{asJSON, `[{"process":0,"value":"`, "x", history.ErrTooLong},
		{asEDN, write, "[", history.ErrTooDeep},
		{asEDN, write, "#_", history.ErrTooDeep},
		{asEDN, write, "[#_", history.ErrTooDeep},
		{asJSON, `{"process":0,"value":`, "[", history.ErrTooDeep},
		{ours, "", "[", history.ErrTooDeep},
	} {
		rest := &repeatingReader{text: strings.Repeat(c.rest, 1<<16)}
		err := c.read(io.MultiReader(strings.NewReader(c.begin), rest))
		if !errors.Is(err, c.want) || rest.given > history.LineMax+chunkBytes {
			t.Errorf("%s%s...: %v after %d bytes, want %v", c.begin, c.rest, err, rest.given, c.want)
		}
	}
}

func TestChunkMayEndAnywhereInAnOperation(t *testing.T) {
	const text = "; a {\n#_ [1] #op{:process 0 :type :invoke :f :add :value \"a\\\"}\"}\n"
	for cut := range len(text) {
		padding := ";" + strings.Repeat("x", chunkBytes-cut-2) + "\n"
		in := iotest.DataErrReader(strings.NewReader(padding + text + text))
		found, notes, err := readRecords(in)
		if err != nil {
			t.Fatalf("cut after %d bytes: %v", cut, err)
		}
		var all []opRecord
		for _, r := range found.all() {
			all = append(all, *r)
		}
		if notes != nil || len(all) != 2 || all[1].line != 5 || string(all[0].value) != `"a\"}"` {
			t.Fatalf("cut after %d bytes: %d records, %q", cut, len(all), notes)
		}
	}
}
