package crash

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/harness/history/timeline"
)

// recurringErrorCounts scans a log that has a line in each second for which isLogged is true. A
// fault lasts from 5 s to 10 s, the load until 30 s, and the run until 40 s.
func recurringErrorCounts(r Rules, usual *UsualErrors, format string, isLogged func(second int) bool) string {
	const s = time.Second
	scanner := r.Scanner("n1.log", nil, true)
	scanner.Times = &FaultTimes{
		Faults:   []timeline.Window{{Begun: 5 * s, Healed: 10 * s}},
		Recovery: 5 * s, LoadEnd: 30 * s, End: 40 * s, Usual: usual,
	}
	for second := range 40 {
		if isLogged(second) {
			scanner.Add(second+1, time.Duration(second)*s, 0, fmt.Sprintf(format, second))
		}
	}
	scanner.Finish()

	text := ""
	for _, e := range scanner.RecurringErrors() {
		text += fmt.Sprintf("%d from line %d: %s", e.Count, e.Line, e.Text)
	}
	return text
}

func inSeconds(from, to int) func(int) bool {
	return func(second int) bool { return from <= second && second <= to }
}

func TestErrorRecursOnlyIfFaultsBeganItAndItHasNotStopped(t *testing.T) {
	const failure = "cannot open shard%d"
	isEighthSecond := func(second int) bool { return second > 5 && second%8 == 1 }

	for _, tt := range []struct {
		name, format string
		rules        Rules
		isLogged     func(int) bool
		want         string
	}{
		{"until the end", failure, Rules{}, inSeconds(6, 39), "30 from line 11: cannot open shard10"},
		{"until the load ends", failure, Rules{}, inSeconds(12, 30), "19 from line 13: cannot open shard12"},
		{"seldom", failure, Rules{}, isEighthSecond, "3 from line 18: cannot open shard17"},
		{"before the fault too", failure, Rules{}, inSeconds(4, 39), ""},
		{"only for a while", failure, Rules{}, inSeconds(6, 22), ""},
		{"only twice", failure, Rules{}, inSeconds(38, 39), ""},
		{"no error", "compacted shard%d", Rules{}, inSeconds(6, 39), ""},
		{"a harmless level", `{"level":"info","round":%d,"error":null}`, Rules{}, inSeconds(6, 39), ""},
		{"ignored", failure, Rules{Ignore: []string{"shard"}}, inSeconds(6, 39), ""},
	} {
		if got := recurringErrorCounts(tt.rules, &UsualErrors{}, tt.format, tt.isLogged); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestErrorThatAnotherLogHasWithoutFaultsIsUsual(t *testing.T) {
	usual := &UsualErrors{}
	recurringErrorCounts(Rules{}, usual, "error at 00:%d", inSeconds(1, 1))
	if got := recurringErrorCounts(Rules{}, usual, "error at 07:%d", inSeconds(6, 39)); got != "" {
		t.Errorf("got %q, want nothing", got)
	}
}
