package imported

import (
	"errors"
	"testing"

	"cartwheel/harness"
)

func TestReadAheadKeepsOrderAndReportsEarliestError(t *testing.T) {
	const lines = 20_000 // more than all chunks hold
	errParse, errYield := errors.New("bad line"), errors.New("bad operation")
	for name, c := range map[string]struct {
		parseErr              error // after the last line
		refusedLine, wantSeen int
		want                  error
	}{
		"no error":                  {wantSeen: lines},
		"of the parser":             {parseErr: errParse, wantSeen: lines, want: errParse},
		"of yield":                  {refusedLine: 1, wantSeen: 1, want: errYield},
		"of both in the last chunk": {errParse, lines, lines, errYield},
	} {
		t.Run(name, func(t *testing.T) {
			hasEnded := false
			src := source{forEach: func(yield func(*harness.Op) error) ([]string, error) {
				defer func() { hasEnded = true }()
				for op := (harness.Op{Line: 1}); op.Line <= lines; op.Line++ {
					if err := yield(&op); err != nil {
						return nil, err
					}
				}
				return nil, c.parseErr
			}}

			seen := 0
			_, err := src.readAhead(func(op *harness.Op) error {
				if seen++; op.Line != seen {
					t.Fatalf("got line %d, want %d", op.Line, seen)
				}
				if seen == c.refusedLine {
					return errYield
				}
				return nil
			})
			if !errors.Is(err, c.want) || seen != c.wantSeen || !hasEnded {
				t.Errorf("got %v after %d lines, parser ended: %t; want %v after %d",
					err, seen, hasEnded, c.want, c.wantSeen)
			}
		})
	}
}
