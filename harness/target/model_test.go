package target

import "testing"

func TestATargetFileMayUseEllesModelNames(t *testing.T) {
	s, err := parse("f.yaml", ".", "", []byte(`name: a
port: 1
client: x
promises: :strong-session-snapshot-isolation
settings: {mode: [safe, fast]}
weaker: {mode=fast: PL-1}
`))
	if err != nil || s.Promise != "strong-session-snapshot-isolation" ||
		s.Weaker[0].Promise != "read-uncommitted" {
		t.Errorf("got %q and %v, %v", s.Promise, s.Weaker, err)
	}
}
