package suite

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness/shrink"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
	"cartwheel/workloads/together"
)

// simplifyLoad drops the workloads and the unusual keys that a failure does not need. It first
// tries the workload whose key shows the anomaly, and then halves.
func (l *live) simplifyLoad(ctx context.Context, c shrink.Case) (err error) {
	shows := func(change func(*engine.Test)) (ok bool) {
		if err != nil {
			return false
		}
		before := l.found.Test
		change(&l.found.Test)
		ok, err = l.judge(ctx, c)
		if !ok {
			l.found.Test = before
		}
		return ok
	}
	parts := l.job.workloads()
	keeps := func(some []string) bool {
		name := strings.Join(some, together.Separator)
		ok := shows(func(t *engine.Test) { t.Workload, t.Name = name, name+shrunkSuffix })
		if ok {
			parts = some
			l.s.note("it fails with only %s", name)
		}
		return ok
	}
	symptom, _ := failure.Find(l.shown, failure.Parse(l.found.Failure).Symptom)
	if owner := together.Owner(symptom.Key); len(parts) > 1 && slices.Contains(parts, owner) {
		keeps([]string{owner})
	}
	for fewer := true; fewer && len(parts) > 1; {
		fewer = keeps(parts[:len(parts)/2]) || keeps(parts[len(parts)/2:])
	}
	if l.found.Test.UnusualKeys {
		shows(func(t *engine.Test) { t.UnusualKeys = false })
	}
	return err
}

// simplifyFaults tries a case without faults, and then with only the kind that the evidence points
// at. That mostly saves a search through all the others.
func (l *live) simplifyFaults(ctx context.Context, c shrink.Case) (shrink.Case, error) {
	tries := [][]string{nil}
	if kinds := failure.Parse(l.found.Failure).Kinds; len(kinds) > 0 {
		tries = append(tries, kinds)
	}
	for _, kinds := range tries {
		fewer := c
		fewer.Schedule = l.found.Only(kinds).Faults
		if len(fewer.Schedule) == len(c.Schedule) {
			break
		}
		shows, err := l.judge(ctx, fewer)
		if shows {
			return fewer, nil
		}
		if err != nil {
			return c, err
		}
		l.s.NeedsFault = true
	}
	return c, nil
}

// workloads returns the workloads that the job runs at once.
func (j job) workloads() []string {
	if j.kind().IsProgram(j.Workload) {
		return []string{j.Workload}
	}
	return strings.Split(j.Workload, together.Separator)
}
