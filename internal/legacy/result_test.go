package legacy

import (
	"fmt"
	"testing"
)

func TestDecodeResultFindsOnlyTheWorkloadsOfAMixedRun(t *testing.T) {
	for _, c := range []struct{ run, checker, want string }{
		{"cart+register", "register lost-writes", "register"},
		{"cart+register", "cart monotonic counter", "cart"},
		{"cart+register", "monotonic counter", ""},
		{"cart+register", "register", ""},
		{"monotonic", "monotonic counter", ""},
	} {
		data := fmt.Appendf(nil, `{"plan":{"workload":%q},"findings":[{"checker":%q}]}`, c.run, c.checker)
		if res, err := DecodeResult(data); err != nil || res.Findings[0].Workload != c.want {
			t.Errorf("%s: got %+v, %v; want the workload %q", data, res.Findings, err, c.want)
		}
	}
}
