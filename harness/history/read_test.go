package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
)

// The first line of each file in testdata/malformed is the error that the rest must cause.
func TestMalformedLinesAreRefusedWithLineAndReason(t *testing.T) {
	files, err := filepath.Glob("testdata/malformed/*.jsonl")
	if err != nil || len(files) < 15 {
		t.Fatalf("%d files, %v; want at least 15 files", len(files), err)
	}

	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".jsonl"), func(t *testing.T) {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}

			head, body, _ := strings.Cut(string(data), "\n")
			want, ok := strings.CutPrefix(head, "# ")
			if !ok {
				t.Fatalf("%s does not begin with what is expected", file)
			}

			ops, notes, err := Read(strings.NewReader(body))
			if err == nil {
				err = Validate(ops)
			}

			said := strings.Join(notes, "\n")
			if err != nil {
				said = err.Error()
			}
			if !strings.Contains(said, want) {
				t.Errorf("got %q, want %q", said, want)
			}
		})
	}
}

type endlessReader struct{ given int }

func (e *endlessReader) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	e.given += len(p)
	return len(p), nil
}

func TestEndlessLineIsRefused(t *testing.T) {
	in := &endlessReader{}
	_, _, err := Read(in)
	if err == nil || !strings.Contains(err.Error(), "line 1: longer than 64 MiB") {
		t.Errorf("got %v, want an error that line 1 is longer than 64 MiB", err)
	}
	if in.given > 2*LineMax {
		t.Errorf("%d bytes were read of a line of %d at most", in.given, LineMax)
	}
}

func TestLongLineIsRead(t *testing.T) {
	value := strings.Repeat("v", 1<<20)
	line := fmt.Sprintf(`{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","value":%q}`, value)
	ops, _, err := Read(strings.NewReader(line + "\n" + line))
	if err != nil || len(ops) != 2 || ops[1].Value != value {
		t.Errorf("%d ops, %v; want 2, the second with the whole value", len(ops), err)
	}
}

func TestReadersErrorIsFinal(t *testing.T) {
	r := NewReader(strings.NewReader("nonsense\n" +
		`{"index":0,"time":1,"process":0,"kind":"invoke","f":"get"}`))
	_, first := r.Next()
	_, again := r.Next()
	if first == nil || errors.Is(first, io.EOF) || !errors.Is(again, first) {
		t.Errorf("got %v, then %v; want the same error twice, other than EOF", first, again)
	}
}

func marshal(t testing.TB, op harness.Op) []byte {
	t.Helper()
	var buf bytes.Buffer
	if _, err := NewWriter(&buf, tickingClock(0)).Append(op); err != nil {
		t.Fatal(err)
	}
	line := bytes.TrimSpace(buf.Bytes())
	line = bytes.Replace(line, []byte(`"index":0,"time":0`),
		fmt.Appendf(nil, `"index":%d,"time":%d`, op.Index, op.Time), 1)
	return line
}

// FuzzRead checks that errors name a line, and that what was read can be written and read again.
func FuzzRead(f *testing.F) {
	f.Add([]byte(`{"index":0,"time":1,"process":0,"kind":"invoke","f":"get"}` + "\n{\"index\":"))
	f.Add([]byte("\n\r\n[]\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		ops, _, err := Read(bytes.NewReader(data))
		if err != nil && !strings.Contains(err.Error(), "history line ") {
			t.Fatalf("an error without a line: %v", err)
		}
		var lines [][]byte
		for _, op := range ops {
			lines = append(lines, marshal(t, op))
		}
		again, notes, err := Read(bytes.NewReader(bytes.Join(lines, []byte("\n"))))
		if err != nil || len(notes) > 0 || len(again) != len(ops) {
			t.Fatalf("%d operations were read, then %d: %v %v", len(ops), len(again), notes, err)
		}
	})
}

// BenchmarkRead reads a run's usual lines: pairs of an invocation and a completion with
// siblings, token and meta.
func BenchmarkRead(b *testing.B) {
	var buf bytes.Buffer
	for i := range 10_000 {
		inv := harness.Op{
			Index: 2 * i, Time: 1000, Process: i % 10, Kind: harness.Invoke,
			F: harness.Put, Key: "k17", Node: "n3", Phase: harness.Load, Value: fmt.Sprint("v", i),
			Context: []byte("0123456789012345"),
		}
		done := inv
		done.Index, done.Kind, done.Token = 2*i+1, harness.OK, []byte("01234567890123456")
		done.Siblings = []harness.Sibling{{Value: inv.Value, Write: "n3:1"}}
		done.Meta = &harness.Meta{Coordinator: "n3", Replies: []harness.Reply{{
			Node:  "n3",
			State: "ok",
		}, {Node: "n4", State: "ok", RTT: 900}, {Node: "n5", State: "ok", RTT: 800}}}
		buf.Write(append(marshal(b, inv), '\n'))
		buf.Write(append(marshal(b, done), '\n'))
	}

	b.SetBytes(int64(buf.Len()))
	b.ReportAllocs()
	n := 0
	for b.Loop() {
		in := NewReader(bytes.NewReader(buf.Bytes()))
		for {
			if _, err := in.Next(); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				b.Fatal(err)
			}
			n++
		}
	}
	b.ReportMetric(float64(n)/2/b.Elapsed().Seconds(), "operations/s")
}
