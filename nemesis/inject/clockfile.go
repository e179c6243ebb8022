package inject

import (
	"context"
	"fmt"

	"cartwheel/harness"
)

// skewScript atomically replaces the clock file of the reference store. Kubernetes needs this
// because our pods may not trace processes. The skew's start time is read in the pod, so it comes
// from the same clock that the store uses.
const skewScript = `printf '%s' "${2:+$2 since=$(date +%s%N)}" >"$1.new" && mv "$1.new" "$1"`

// Skew writes the file from which a store reads the skew of its clock:
// "offset=1m0s drift=0.5 strobe=2s since=<Unix nanoseconds>", or nothing for the zero value.
func (sh Shell) Skew(ctx context.Context, file string, s harness.Skew) error {
	text := ""
	if s != (harness.Skew{}) {
		if err := s.Valid(); err != nil {
			return err
		}
		text = fmt.Sprintf("offset=%s drift=%g strobe=%s", s.Offset, s.Drift, s.Strobe)
	}
	_, err := sh.Script(ctx, skewScript, file, text)
	return err
}
