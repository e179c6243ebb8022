package bench

import (
	"fmt"
	"testing"
)

func TestProcessesGetSeparateCPUsIfThereAreEnough(t *testing.T) {
	for _, c := range []struct {
		status string
		want   string // CPUs of three daemons and of the clients
	}{
		{"Name:\tbench\nCpus_allowed_list:\t0-1\nMems_allowed_list:\t0\n", "[[0] [1] [0] [1]]"},
		{"Name:\tbench\nCpus_allowed_list:\t5\n", "[[5] [5] [5] [5]]"},
		{"Name:\tbench\nCpus_allowed_list:\t0,2-4\n", "[[0] [2] [3] [4]]"},
		{"Name:\tbench\nCpus_allowed_list:\t0-7\n", "[[0 1] [2 3] [4 5] [6 7]]"},
	} {
		var got [][]int
		for i := range 4 {
			got = append(got, cpusForProcess(parseAllowedCPUs(c.status), i, 3))
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%q: got %v, want %s", c.status, got, c.want)
		}
	}
	if got := parseAllowedCPUs("Name:\tbench\n"); got != nil {
		t.Errorf("without a list: got %v", got)
	}
}
