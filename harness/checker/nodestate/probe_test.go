package nodestate

import (
	"strings"
	"testing"
	"time"
	"unicode"

	"cartwheel/harness"
)

// attemptsOf takes a word for each round, and a letter for each request: e for an error, t for a
// timeout, s for a success and x for an interrupted request. A capital letter is a control request.
// The word | is the deadline.
func attemptsOf(about Probe, script string) (all []Attempt) {
	var now time.Duration
	for i, round := range strings.Fields(script) {
		if round == "|" {
			now = time.Minute
			continue
		}

		for _, letter := range round {
			a := Attempt{
				Done:  &harness.Op{Kind: harness.Fail, Error: "failed", Time: now, GivenUp: letter == 'x'},
				Probe: about, Round: i + 1, Role: Suspect, Deadline: time.Minute,
			}
			if unicode.IsUpper(letter) {
				a.Role = Control
			}

			switch unicode.ToLower(letter) {
			case 's':
				a.Done.Kind, a.Done.Error = harness.OK, ""
			case 't', 'x':
				a.Took = time.Second
			}
			all = append(all, a)
		}
	}
	return all
}

func TestDecideProbe(t *testing.T) {
	for _, c := range []struct {
		suspicion Suspicion
		earlier   int
		script    string
		want      Status
	}{
		{ReadsHang, 0, "", Undecided},
		{ReadsHang, 0, "t t t t", Undecided},
		{ReadsHang, 0, "t | t", Undecided},
		{ReadsHang, 1, "t | t", Confirmed},
		{ReadsHang, 0, "t t | t", Confirmed},
		{ReadsHang, 0, "t t | e", Cleared},
		{WritesHang, 0, "t t | x", Cleared},

		{NodeUnwritable, 0, "e e | t", Confirmed},
		{NodeUnwritable, 0, "e e e e e e | e", Undecided},
		{NodeUnwritable, 0, "e e e e e e | e e", Confirmed},
		{NodeUnwritable, 0, "e e e e e e | e e s", Cleared},
		{KeyRefused, 0, "eee | ees", Cleared},

		{KeyUnreadable, 0, "eS | eS eS eS eS eS eS eS", Undecided},
		{KeyUnreadable, 0, "| tS tS tS", Undecided},
		{KeyUnreadable, 0, "| eS eS eS eS eS eS eS eS", Confirmed},
		{KeyUnreadable, 0, "| eS eS eS eS eS eS eS eE", Cleared},
		{KeyUnwritable, 0, "| eS eS eS eS eS eS eS eeES", Confirmed},
		{KeyUnwritable, 0, "| eS eS eS eS eS eS eS e", Cleared},
	} {
		probe := Probe{Suspicion: c.suspicion, EarlierTimeouts: c.earlier}
		if got := DecideProbe(attemptsOf(probe, c.script)); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
