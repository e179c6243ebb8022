package main

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
)

func TestCartSetAndCounterCommands(t *testing.T) {
	at := startCluster(t)
	for _, c := range []struct {
		args string
		want string // printed
		code int
	}{
		{args: "carts add cart:1 milk=2 bread a=b=3"},
		{args: "carts add cart:1 milk"},
		{args: "carts remove cart:1 bread cheese"},
		{args: "carts show cart:1", want: "ITEM  QUANTITY\na=b   3\nmilk  3\n"},
		{args: "carts show cart:1 --json", want: "{\n  \"a=b\": 3,\n  \"milk\": 3\n}\n"},
		{args: "carts add cart:1 milk=many", code: 254},
		{args: "carts add cart:1 milk=0", code: 1},
		{args: "carts add cart:2 eggs milk=many", code: 254},
		{args: "carts add cart:2 tea milk=0 jam", code: 2},
		{args: "carts show cart:2", want: "ITEM  QUANTITY\ntea   1\n"},
		{args: "carts add cart:1", code: 254},
		{args: "carts empty cart:1", code: 254},
		{args: "sets show tags --json", want: "[]\n"},
		{args: "sets add tags red green"},
		{args: "sets remove tags red"},
		{args: "sets show tags", want: "ELEMENT\ngreen\n"},
		{args: "sets show cart:1", code: 1},
		{args: "counters add hits"},
		{args: "counters subtract hits 5"},
		{args: "counters show hits", want: "-4\n"},
		{args: "counters add hits 1 2", code: 254},
		{args: "counters subtract hits 9223372036854775805", code: 1},
		{args: "counters subtract zero -- -9223372036854775808", code: 1},
		{args: "counters show hits", want: "-4\n"},
	} {
		out, _, err := runCtl(t, slices.Concat(at, strings.Fields(c.args))...)
		if out != c.want || exitCode(err) != c.code {
			t.Errorf("%s: got %q, %v, want %q and code %d", c.args, out, err, c.want, c.code)
		}
	}
}

func TestCounterDoesNotGrowWithCommands(t *testing.T) {
	at := startCluster(t)
	for _, variable := range []string{"HOME", "XDG_CACHE_HOME"} {
		environ := []string{variable + "=" + t.TempDir()}
		var sizes []int
		for range 5 {
			args := slices.Concat(at, []string{"counters", "add", variable})
			if err := run(t.Context(), args, environ, io.Discard, io.Discard); err != nil {
				t.Fatal(err)
			}
			value, _, _ := runCtl(t, append([]string{"get", variable}, at...)...)
			sizes = append(sizes, len(value))
		}

		sum, _, err := runCtl(t, append([]string{"counters", "show", variable}, at...)...)
		if sum != "5\n" || len(slices.Compact(sizes)) != 1 {
			t.Errorf("with %s: got %q, %v and the sizes %v; want 5 and one size", variable, sum, err, sizes)
		}
	}
}

func TestValueComesFromStandardInput(t *testing.T) {
	at := startCluster(t)
	put := func(value []byte) error {
		cmd := rootCommand(&globalFlags{}, nil)
		cmd.SetArgs(slices.Concat([]string{"put", "k", "-", "--merge"}, at))
		cmd.SetIn(bytes.NewReader(value))
		cmd.SetOut(&bytes.Buffer{})
		return cmd.ExecuteContext(t.Context())
	}

	if err := put([]byte("two\nlines")); err != nil {
		t.Fatal(err)
	}
	if out, _, err := runCtl(t, append([]string{"get", "k"}, at...)...); out != "two\nlines" {
		t.Errorf("got %q, %v; want both lines of the input", out, err)
	}
	if err := put(make([]byte, 2*store.ValueSizeBytesMax)); exitCode(err) != 1 ||
		!strings.Contains(errorWithAdvice(err), "store larger ones in parts") {
		t.Errorf("a value that is too large: %v; want exit code 1 and the advice to split it", err)
	}
}
