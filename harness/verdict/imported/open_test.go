package imported

import (
	"bufio"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"
)

func TestNewlineReaderConvertsOnlyLoneCarriageReturns(t *testing.T) {
	lineEnd := regexp.MustCompile("\r\n?")
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(rapid.RuneFrom([]rune("a\r\n"))).Draw(t, "text")
		want := lineEnd.ReplaceAllStringFunc(text, func(end string) string {
			if end == "\r" {
				return "\n"
			}
			return end
		})

		for _, in := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got, err := io.ReadAll(newlineReader{bufio.NewReader(in)}); string(got) != want || err != nil {
				t.Fatalf("got %q, %v; want %q", got, err, want)
			}
		}
	})
}
