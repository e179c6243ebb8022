package mechanical

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// script returns a shell script that imitates an instrumented program. It reports the sites in
// reaches as covered, and runs the shell case branch for the enabled mutant.
func script(name, reaches, cases string) Trial {
	return Trial{Name: name, Command: []string{"sh", "-c", `
		test -z "$CARTWHEEL_REACHED" || echo ` + reaches + ` >>"$CARTWHEEL_REACHED"
		case "$CARTWHEEL_BUG" in ` + cases + ` esac`}}
}

func options(seed Trial) Options {
	seed.Failure = func(output string) string {
		_, failure, _ := strings.Cut(strings.TrimSpace(output), "failed: ")
		return failure
	}
	return Options{
		Sites: []Site{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}, Bugs: 10, Workers: 2,
		Search: func(int) Trial { return seed }, Time: 1, Grace: time.Minute,
	}
}

func TestMutantRunsOnlyTheTrialsThatCoverIt(t *testing.T) {
	o := options(script("seed 5", "1 2 3 2", `2) echo failed: seed 5 INVALID: lost;; 3) echo slower;;`))
	o.Tests = []Trial{script("TestA", "3 4", `1|3|4) exit 2;;`), script("TestB", "1", `*) exit 1;;`)}
	told := map[int]string{}
	o.Tell = func(h Hunted) { told[h.ID] = h.ByHunt + "|" + h.ByTests }
	tally, err := Hunt(t.Context(), o)
	want := Tally{
		Trials: 1, Sites: 4, Reached: 3, Tried: 3, ByHunt: 1, ByTests: 1, ByEither: 2, Effective: 2,
		LeftOut: []string{"TestB"},
	}
	if diff := cmp.Diff(want, tally); err != nil || diff != "" {
		t.Errorf("tally, error %v (-want +got):\n%s", err, diff)
	}
	if !maps.Equal(told, map[int]string{1: "|", 2: "seed 5 INVALID: lost|", 3: "|TestA fails"}) {
		t.Errorf("it told %v, want nothing for 1, seed 5 for 2 and TestA for 3", told)
	}
}

func TestFalseAlarmEndsTheHunt(t *testing.T) {
	_, err := Hunt(t.Context(), options(script("seed 5", "1", `*) exit 1;;`)))
	if err == nil || !strings.Contains(err.Error(), "without a bug: seed 5 fails") {
		t.Errorf("got %v, want an error that seed 5 fails without a bug", err)
	}
}

func TestTrialThatHangsHasFailed(t *testing.T) {
	r, err := script("seed 5", "1", `1) sleep 600;;`).run(t.Context(), Variable+"=1", time.Second)
	if err != nil || r.failure != "seed 5 hangs" {
		t.Errorf("got %+v, %v; want the failure that seed 5 hangs", r, err)
	}
}
