package screen

import (
	"bytes"
	"strings"
	"testing"
)

func TestLinesStayBelowWhatIsPrinted(t *testing.T) {
	var out bytes.Buffer
	s := &Screen{W: &out, Width: func() int { return 10 }}
	s.Draw([]string{"a line that would wrap", "b"})
	s.Print("news\n")
	const drawn = "a line t…\nb\n"
	if got, want := out.String(), drawn+"\x1b[2A\r\x1b[Jnews\n"+drawn; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	out.Reset()
	log := New(&out)
	log.Draw([]string{"a"})
	log.Print("news\n")
	if got := out.String(); got != "news\n" {
		t.Errorf("a log got %q, want only the news", got)
	}
}

func TestTheEnvironmentCanAskForPlainOutput(t *testing.T) {
	var out strings.Builder
	for name, value := range map[string]string{"NO_COLOR": "1", "CI": "true", "TERM": "xterm", "": ""} {
		environment := map[string]string{name: value}
		w := Plain(&out, func(n string) (string, bool) { v, ok := environment[n]; return v, ok })
		if plain := w != &out; plain != (name == "NO_COLOR" || name == "CI") {
			t.Errorf("%s=%s: hidden %t; want true only for NO_COLOR and CI", name, value, plain)
		}
	}
}
