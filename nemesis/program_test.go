package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fixed"
)

func scriptIn(t *testing.T, text string, mode os.FileMode) *Program {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "f.sh"), []byte(text), mode); err != nil {
		t.Fatal(err)
	}
	return &Program{Programs: map[string][]string{"./f.sh": nil}, Dir: dir, verifyTimeoutOverride: time.Millisecond}
}

func TestScriptIsVerifiedOnlyByItsEffect(t *testing.T) {
	const on = `"$CARTWHEEL_FAULT_STATE/$2-$CARTWHEEL_FAULT_ADDRESSES"`
	const cannotStart = "#!/bin/sh\r\n"
	cases := func(start, stop, verify string) string {
		return "#!/bin/sh\ncase $1 in start) " + start + ";; stop) touch stopped; " + stop +
			";; verify) " + verify + ";; esac"
	}

	active := `test -e "$CARTWHEEL_FAULT_STATE/n2-b:1"`
	for want, text := range map[string]string{
		"":                                   cases("touch "+on, "rm "+on, active),
		"must exit with 1 without the fault": cases(":", ":", ":"),
		"the fault is not active":            cases(":", ":", active),
		"start: exit status 3: no such disk": cases("echo no such disk; exit 3", ":", active),
		"stop: exit status 4":                cases("touch "+on, "exit 4", active),
		"after: ./f.sh verify exits with 0":  cases("touch "+on, ":", active),
		"exit status 127, not 0 or 1":        cases(":", ":", "no-such-program"),
		"must not end with CRLF":             cannotStart,
	} {
		s := scriptIn(t, text, 0o755) // written before any fork, which would inherit it open
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := fixed.New(map[harness.NodeID]string{"n1": "a:1", "n2": "b:1"})
			f := harness.Fault{ID: "f1", Kind: ProgramKind, Name: "./f.sh", Nodes: c.Nodes()[1:]}
			began := time.Now()
			now := func() time.Duration { return time.Since(began) }
			e, err := s.Inject(t.Context(), c, f, now)
			if err = errors.Join(err, s.Heal(t.Context(), c, f, &e, now)); err != nil {
				e.Problems = append(e.Problems, err.Error())
			}
			if e.IsVerified() != (want == "") || !strings.Contains(joinProblems(e), want) {
				t.Errorf("verified %t: %s, want the problem %q", e.IsVerified(), joinProblems(e), want)
			}
			if _, err := os.Stat(filepath.Join(s.Dir, "stopped")); err != nil && text != cannotStart {
				t.Errorf("stop was not called: %v", err)
			}
		})
	}
}

// The program fails on a dead node, and its fault ends with the process.
func TestScriptWaitsForKilledNodes(t *testing.T) {
	s := scriptIn(t, `#!/bin/sh
[ ! -e dead ] || exit 2
case $1 in start) touch on;; stop) rm -f on;; verify) test -e on;; esac`, 0o755)
	c, now := fixed.New(map[harness.NodeID]string{"n1": "a:1"}), func() time.Duration { return 1 }
	f := harness.Fault{ID: "f1", Kind: ProgramKind, Name: "./f.sh", Nodes: c.Nodes()}
	e, err := s.Inject(t.Context(), c, f, now)
	reg, dead := s.registry(), filepath.Join(s.Dir, "dead")
	reg.markDead("n1", "f2")
	err = errors.Join(err, os.Rename(filepath.Join(s.Dir, "on"), dead))
	restart := time.AfterFunc(3*retryInterval, func() {
		_ = reg.acquire(context.Background()) // fails only with its context
		defer reg.release()
		if removeFaultMark(reg.dead, "n1", "f2"); os.Remove(dead) != nil {
			t.Error("the node was not restarted")
		}
	})
	defer restart.Stop()

	if err = errors.Join(err, s.Heal(t.Context(), c, f, &e, now)); err != nil || !e.IsVerified() {
		t.Errorf("%v: %s, want a verified fault", err, joinProblems(e))
	}
}

func TestScriptsAreCheckedAndPlanned(t *testing.T) {
	c := fixed.New(map[harness.NodeID]string{"n1": "a:1", "n2": "b:1", "n3": "c:1"})
	if err := scriptIn(t, "", 0o644).Check(c); err == nil || !strings.Contains(err.Error(), "chmod +x") {
		t.Errorf("not executable: %v", err)
	}

	s := scriptIn(t, "", 0o755)
	if s.Programs["./f.sh"] = []string{"n4"}; s.Check(c) == nil {
		t.Error("an unknown node is accepted")
	}

	s.Programs["./f.sh"] = []string{"leader", "n1-n3"}
	if err := s.Check(c); err != nil {
		t.Fatal(err)
	}

	plan := s.Plan(rand.New(rand.NewPCG(1, 1)), c.Nodes(), time.Minute)
	for _, f := range plan {
		if f.Kind != ProgramKind || f.Name != "./f.sh" || (f.Role == nil) != (len(f.Nodes) == 2) {
			t.Errorf("planned %+v, want ./f.sh on a role or on two nodes", f)
		}
	}

	other := plan[0]
	other.Name = "/bin/true"
	if _, err := s.Inject(t.Context(), c, other, nil); err == nil {
		t.Error("a program that only the schedule names was run")
	}
}
