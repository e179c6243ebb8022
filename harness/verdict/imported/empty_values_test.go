package imported

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

var registerModels = []string{"register", "cas-register", "register --promises quorum", "2-atomic-register"}

// sequentialLines writes successful operations of one client, such as `put "a"; delete; get null`.
func sequentialLines(script string) string {
	var lines []string
	for step := range strings.SplitSeq(script, "; ") {
		words := strings.Fields(step)
		call, result := words[0], ""
		switch {
		case len(words) == 1:
		case call == "get":
			result = ` "siblings":[{"value":` + words[1] + `}]`
		case call == "cas":
			call += ` "element":` + words[1] + `,"value":` + words[2]
		default:
			call += ` "value":` + words[1]
		}
		lines = append(lines, "1 0 invoke "+call, "1 0 ok "+call+result)
	}
	return jsonLines(lines...)
}

func TestMissingIsAValueOfEveryRegisterModel(t *testing.T) {
	for script, want := range map[string]struct{ newest, twoAtomic harness.Verdict }{
		`put "a"; delete; get`:                  {valid, valid},
		`put "a"; delete; get null`:             {valid, valid},
		`put "a"; put null; get`:                {valid, valid},
		`put "a"; put ""; get ""`:               {valid, valid},
		`put "a"; delete; get "a"`:              {invalid, valid},
		`put "a"; delete; delete; get "a"`:      {invalid, invalid},
		`put "a"; delete; put "b"; get`:         {invalid, valid},
		`delete; put "a"; put "b"; get; delete`: {invalid, invalid},
		`put "a"; put ""; get`:                  {invalid, invalid},
		`put "a"; delete; get ""`:               {invalid, invalid},
		`put "a"; put ""; get "\"\""`:           {invalid, invalid},
		`put "\"\""; get "\u0022\u0022"`:        {valid, valid},
	} {
		for _, model := range registerModels {
			verdict := want.newest
			if model == "2-atomic-register" {
				verdict = want.twoAtomic
			}
			expectOutcome(t, sequentialLines(script), model, verdict, "")
		}
	}
}

func TestConditionsAndAppendsSeeMissingKeys(t *testing.T) {
	for script, want := range map[string]harness.Verdict{
		`put "a"; delete; cas null "b"; get "b"`: valid,
		`put "a"; delete; cas "a" "b"`:           invalid,
		`put ""; cas "" "b"; get "b"`:            valid,
		`put ""; cas null "b"`:                   invalid,
		`get ""; append "a"; get "a"`:            valid,
		`put "a"; delete; append "b"; get "b"`:   valid,
		`put "a"; delete; append "b"; get "ab"`:  invalid,
	} {
		expectOutcome(t, sequentialLines(script), "cas-register", want, "")
	}
}

func TestRegistersMayBeginWithTheEmptyString(t *testing.T) {
	text := sequentialLines(`get ""; put "a"; get "a"`)
	expectOutcome(t, text, "register", invalid, `--initial '""'`)
	expectOutcome(t, text, `register --initial ""`, valid, "")
}

func TestNilIsAMissingKeyInEDNWithDeletes(t *testing.T) {
	write, remove := formatEDN("0 invoke write 1", "0 ok write 1"), formatEDN("0 invoke delete nil", "0 ok delete nil")
	read := formatEDN("0 invoke read nil", "0 ok read nil")
	expectOutcome(t, write+remove+read, "register", valid, "")
	expectOutcome(t, remove+write+read, "register", invalid, "")
}

// correctHistoryWithDeletes lets three clients use a register. Each operation takes effect as it
// completes, except for some of those that time out.
func correctHistoryWithDeletes(random *rand.Rand) (h []harness.Op) {
	var shown []harness.Sibling
	open := map[int]harness.Op{}
	for i := range 60 {
		process := random.IntN(3)
		op, isOpen := open[process]
		if !isOpen {
			f := []string{harness.Get, harness.Get, harness.Put, harness.Delete}[random.IntN(4)]
			if op = (harness.Op{Process: process, Kind: harness.Invoke, F: f, Key: "k"}); f == harness.Put {
				op.Value = strconv.Itoa(i)
			}
			open[process] = op
		} else {
			delete(open, process)
			op.Kind = []harness.Kind{harness.OK, harness.OK, harness.OK, harness.Info}[random.IntN(4)]
		}

		switch {
		case !isOpen, op.Kind == harness.Info && (op.F == harness.Get || random.IntN(2) == 0):
		case op.F == harness.Get:
			op.Siblings = slices.Clone(shown)
		case op.F == harness.Put:
			shown = []harness.Sibling{{Value: op.Value}}
		default:
			shown = []harness.Sibling{{Tombstone: true}}[:random.IntN(2)]
		}
		op.Index, op.Time = i, time.Duration(i)*time.Second
		h = append(h, op)
	}
	return h
}

func TestCorrectStoreWithDeletesSatisfiesEveryRegisterModel(t *testing.T) {
	for _, args := range registerModels {
		model, promise, _ := strings.Cut(args, " --promises ")
		c, err := New(Options{Model: model, Isolation: promise, Budget: time.Minute})
		if err != nil {
			t.Fatal(err)
		}

		for seed := range uint64(100) {
			h := correctHistoryWithDeletes(rand.New(rand.NewPCG(seed, 0)))
			if res, _, err := c.checkSource(t.Context(), sourceOf(h, nil)); err != nil || res.Verdict != valid {
				t.Errorf("%s, seed %d: got %s with %q and %v, want valid", args, seed, res.Verdict, res.Reasons, err)
			}
		}
	}
}
