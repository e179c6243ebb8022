package compat

import "testing"

// The files in these tests are those of testdata/record/baselines.sh.

const huntOfBuilds = "hunt STORE --target ./builds.yaml --workload register --time 1s --workers 1 --shrink 0 "

func TestLogsOfHuntsWithABaselineAreMerged(t *testing.T) {
	texts := map[string][]string{
		"regression":  {"REGRESSION: ", "regression: phantom without faults", "defect=none"},
		"old-failure": {"NO REGRESSION", "already in the baseline", "phantom without faults"},
		"interrupted": {"did not finish"},
		"resumed":     {"NO REGRESSION", "6 valid"},
		"last-good":   {"no baseline yet"},
	}
	eachShopIn(t, "baselines.tar.gz", nil, func(s shop) {
		for name, code := range exitCodes(s.T, s.dir) {
			s.expect("hunt merge "+name, code, texts[name]...)
		}
	})
}

func TestLogOfAnInterruptedHuntIsNotOverwritten(t *testing.T) {
	eachShopIn(t, "baselines.tar.gz", nil, func(s shop) {
		want := s.read("interrupted/part-0.log")
		s.expect(huntOfBuilds+"--folder interrupted --seeds 6 --set defect=none --baseline defect=garbles", 254)

		if got := s.read("interrupted/part-0.log"); got != want {
			s.Errorf("got the log %s, want %s", got, want)
		}
	})
}

func TestStateWithARegressionIsContinued(t *testing.T) {
	eachShopIn(t, "baselines.tar.gz", nil, func(s shop) {
		s.expect(huntOfBuilds+"--state regression-state.json --seeds 1 --set defect=garbles --baseline defect=none",
			1, "REGRESSION: ", "regression: phantom without faults")
	})
}

// These nodes cannot run a commit, so the hunt refuses the one that it has read from the state.
func TestStateRemembersTheLastGoodCommit(t *testing.T) {
	eachShopIn(t, "baselines.tar.gz", nil, func(s shop) {
		s.expect(huntOfBuilds+"--state last-good-state.json --seeds 1 --set defect=none --baseline last-good",
			254, s.read("last-good.txt"))
	})
}
