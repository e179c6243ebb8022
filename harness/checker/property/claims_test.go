package property_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
)

// A weakness is how a store of five nodes behaves while n1 is stopped, and afterwards.
type weakness string

const (
	sound      weakness = "sound"
	elects     weakness = "elects"      // nothing is served in the first 1.5 s
	stops      weakness = "stops"       // all requests are refused
	hangs      weakness = "hangs"       // all requests time out
	someKeys   weakness = "some keys"   // writes of a third of the keys are refused
	crawls     weakness = "crawls"      // requests take 500 ms
	forgets    weakness = "forgets"     // n1 comes back without its data, until repair refills it
	losesTable weakness = "loses table" // every node answers with an error from then on
)

// claimMatrix is the defect matrix for claims beyond the consistency model. It uses the marks of
// [matrix], plus "w" for valid with a warning.
const claimMatrix = `
#                        sound elects stops hangs keys crawls forgets table
-                          .     .     w     w     .     .      w      X
none                       .     .     .     .     .     .      w      X
majority                   .     .     X     X     X     .      w      X
away=1                     .     .     X     X     X     .      w      X
away=0                     .     .     .     .     .     .      w      X
live                       .     .     X     X     X     .      w      X
majority,p99=300ms         .     .     X     X     X     X      w      X
durable                    .     .     w     w     .     .      X      X
`

var weaknesses = []weakness{sound, elects, stops, hangs, someKeys, crawls, forgets, losesTable}

// faultStarts are the times at which n1 is stopped, each for faultLength.
var faultStarts = []time.Duration{4 * s, 20 * s}

// faultLength leaves no time, after the 2 s that the store has to notice a fault, for a request to
// both begin and time out.
const faultLength = 5 * s

type weakClient struct {
	directClient
	weakness weakness
	start    time.Time
	refilled *sync.Map // keys of n1 that a read has repaired
}

func (c weakClient) disturb(ctx context.Context, key string, write bool) error {
	now, into := time.Since(c.start), time.Duration(-1)
	for _, from := range faultStarts {
		if from <= now && now < from+faultLength {
			into = now - from
		}
	}

	switch w := c.weakness; {
	case w == losesTable && now > faultStarts[1]:
		return harness.NotDone(errors.New("stream not found"))
	case into < 0:
	case c.node == "n1", w == stops, w == elects && into < 3*s/2, w == someKeys && write && key[len(key)-1]%3 == 0:
		return harness.NotDone(errors.New("unavailable"))
	case w == hangs:
		<-ctx.Done()
		return ctx.Err()
	case w == crawls:
		time.Sleep(s / 2)
	}
	return nil
}

func (c weakClient) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if err := c.disturb(ctx, key, false); err != nil {
		return harness.Reading{}, err
	}
	return c.directClient.Get(ctx, key, o)
}

func (c weakClient) Put(
	ctx context.Context, key, value string, token []byte, o harness.WriteOptions,
) (harness.Reading, error) {
	if err := c.disturb(ctx, key, true); err != nil {
		return harness.Reading{}, err
	}
	return c.directClient.Put(ctx, key, value, token, o)
}

// Do implements get-local.
func (c weakClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if _, again := c.refilled.LoadOrStore(op.Key, true); again && c.weakness == forgets &&
		time.Since(c.start) > faultStarts[0] {
		return harness.Reading{}, nil
	}
	return c.Get(ctx, op.Key, harness.ReadOptions{})
}

func runWeak(t *testing.T, model harness.ConsistencyModel, claim string, weak weakness) (harness.Result, []harness.Op) {
	store, terms := storeFor("register", model)
	terms.Can, terms.TimeLimits = append(slices.Clone(terms.Can), harness.GetLocal), harness.TimeLimits{Notice: 2 * s}
	if terms.DurableReplicas = claim == "durable"; claim != "-" && claim != "durable" {
		terms.Availability = claim
	}
	if weak == someKeys {
		terms.Traffic.Keys = 9 // so that some keys in use are always served
	}

	w, err := kv.New(store.workload, terms)
	if err != nil {
		t.Fatal(err)
	}

	client := weakClient{weakness: weak, start: time.Now(), refilled: new(sync.Map)}
	described := thirdparty.Store{Name: "fake", Protocol: thirdparty.NewDriverProtocol(terms.Abilities,
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			c := client
			c.directClient = directClient{store: store, node: h.Node}
			return c, nil
		})}

	o := runner.Options{
		Seed: 7, Workload: w, Rate: 40, Time: 35 * s, Cluster: fake.New(5), Nemesis: new(nemesis.Kill),
		ConvergeLimit: 2 * time.Minute, StartLimit: 5 * time.Minute,
		Target: described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
	}

	for i, at := range faultStarts {
		o.Schedule = append(o.Schedule, harness.Fault{
			ID: fmt.Sprint("f", i+1), Kind: "kill", Name: "one", Nodes: []harness.NodeID{"n1"},
			Start: at, Stop: at + faultLength,
		})
	}

	rec, err := runner.Record(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return runner.Check(t.Context(), rec.Plan, w, rec.History, time.Hour), rec.History
}

// Without -all-cases, it runs a third of the cells.
func TestClaimMatrix(t *testing.T) {
	testmark.Slow(t)
	for n, line := range strings.Split(claimMatrix, "\n") {
		row := strings.Fields(line)
		for i := 0; i < len(weaknesses) && len(row) > 0 && row[0] != "#"; i++ {
			if !isSampled(n, i, 3) {
				continue
			}
			t.Run(row[0]+"/"+string(weaknesses[i]), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					res, _ := runWeak(t, harness.Linearizable, row[0], weaknesses[i])
					var warnings []string
					for _, f := range res.Findings {
						warnings = append(warnings, f.Warnings...)
					}
					mark := row[1+i]
					if res.Verdict != cmp.Or(marks[mark], harness.Valid) ||
						mark != "X" && (mark == "w") != (len(warnings) > 0) {
						t.Errorf("got %s, want %s: %q, warnings %q", res.Verdict, mark, res.Reasons, warnings)
					}
				})
			})
		}
	}
}

func TestForgottenWritesAreFoundWithSiblings(t *testing.T) {
	for weak, want := range map[weakness][]string{sound: nil, forgets: {"forgotten-write"}} {
		synctest.Test(t, func(t *testing.T) {
			if res, _ := runWeak(t, harness.SiblingsKept, "durable", weak); !slices.Equal(kindsOf(res), want) {
				t.Errorf("%s: found %q: %q, want %q", weak, kindsOf(res), res.Reasons, want)
			}
		})
	}
}

func TestPermanentErrorIsReportedFirstAndEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res, h := runWeak(t, harness.EventuallyOne, "-", losesTable)
		if !strings.Contains(res.Reasons[0], `every node still answers "stream not found"`) ||
			strings.Contains(strings.Join(res.Reasons, "\n"), "--settle") {
			t.Errorf("the reasons are %q, want the nodes' answer, and no advice of --settle", res.Reasons)
		}
		if took := h[len(h)-1].Time; took > 90*s { // virtual time; the limits add up to seven minutes
			t.Errorf("the run took %v, want at most 90s", took)
		}
	})
}

func TestOutageOnAnOverloadedMachineIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for weak, severe := range map[weakness]bool{stops: true, crawls: false} {
			res, h := runWeak(t, harness.Linearizable, "majority,p99=300ms", weak)
			for i, op := range h {
				if op.F == harness.SettleOp && op.Kind == harness.OK {
					h[i].Result = fmt.Appendf(nil, `[{"from":0,"to":%d,"severe":%t}]`, op.Time, severe)
				}
			}
			w, _ := kv.New("register", res.Plan.Terms)
			again := runner.Check(t.Context(), res.Plan, w, h, time.Hour)
			if res.Verdict != harness.Invalid || again.Verdict != harness.Unknown ||
				!strings.Contains(again.Reasons[0], "overloaded") {
				t.Errorf("%s: got %s, then %s with %q; want invalid, then unknown because of the overload",
					weak, res.Verdict, again.Verdict, again.Reasons)
			}
		}
	})
}

// The first of the two faults becomes one whose effects last.
func TestAvailabilityIsCheckedAfterALastingFault(t *testing.T) {
	for _, c := range []struct {
		weak       weakness
		kind, name string
		claim      string
		want       harness.Verdict
		outcome    harness.ClaimOutcome
	}{
		{sound, "clock", "bump", "majority", harness.Valid, harness.ClaimHeld},
		{stops, "clock", "bump", "majority", harness.Unknown, harness.ClaimNotChecked},
		{sound, "membership", "replace", "majority", harness.Valid, harness.ClaimHeld},
		{stops, "membership", "replace", "away=1", harness.Unknown, harness.ClaimNotChecked},
	} {
		synctest.Test(t, func(t *testing.T) {
			res, h := runWeak(t, harness.Linearizable, c.claim, c.weak)
			for _, op := range h {
				if op.Fault != nil && op.Fault.ID == "f1" {
					op.Fault.Kind, op.Fault.Name = c.kind, c.name
				}
			}
			res.Plan.Terms.TimeLimits.Notice = 0 // so that one outage is long enough to count
			w, _ := kv.New("register", res.Plan.Terms)
			res = runner.Check(t.Context(), res.Plan, w, h, time.Hour)
			i := slices.IndexFunc(res.Claims, func(c harness.ClaimResult) bool { return c.Name == "availability" })
			if res.Verdict != c.want || res.Claims[i].Outcome != c.outcome {
				t.Errorf("%v: got %s and %+v: %q, want %s and %s",
					c, res.Verdict, res.Claims[i], res.Reasons, c.want, c.outcome)
			}
		})
	}
}

func TestNodeMustNotStopServingWithoutAFault(t *testing.T) {
	for length, want := range map[time.Duration]harness.Verdict{2 * s: harness.Valid, 8 * s: harness.Invalid} {
		synctest.Test(t, func(t *testing.T) {
			res := scenario{rejects: func(now time.Duration, n harness.NodeID, _ harness.Op) bool {
				return n == "n3" && 5*s <= now && now < 5*s+length
			}, availability: "live"}.run(t, harness.EventuallyOne)
			if res.Verdict != want {
				t.Errorf("%v: got %s: %q, want %s", length, res.Verdict, res.Reasons, want)
			}
		})
	}
}
