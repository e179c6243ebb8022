package target

import "testing"

func TestTargetFileMayUseEllesModelNames(t *testing.T) {
	s, err := parseTargetFile("f.yaml", ".", "", []byte(`name: a
port: 1
client: x
promises: :strong-session-snapshot-isolation
settings: {mode: [safe, fast]}
weaker: {mode=fast: PL-1}
`))
	if err != nil || s.Model != "strong-session-snapshot-isolation" || s.Weaker[0].Model != "read-uncommitted" {
		t.Errorf("got %q and %v, %v; want strong-session-snapshot-isolation and read-uncommitted",
			s.Model, s.Weaker, err)
	}
}
