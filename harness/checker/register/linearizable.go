package register

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/timeline"
)

// A Budget bounds searches, which are exponential at their worst. [Linearizable] has a verdict
// without them. [Register] takes the time of its context if that has a deadline, and needs no
// limit on the number of operations.
type Budget struct {
	Time   time.Duration // a key's; default 10s
	Memory int64         // of a key's search, in bytes, as estimated; default 1 GiB
	Ops    int           // on a key that Porcupine searches or draws; default 2000
}

func (b Budget) withDefaults() Budget {
	if b.Time == 0 {
		b.Time = 10 * time.Second
	}
	if b.Memory == 0 {
		b.Memory = 1 << 30
	}
	if b.Ops == 0 {
		b.Ops = 2000
	}
	return b
}

type memoryKey struct{}

// WithMemory sets the memory of a key's search, in bytes, for all checks with this context.
func WithMemory(ctx context.Context, bytes int64) context.Context {
	return context.WithValue(ctx, memoryKey{}, bytes)
}

// in is the budget with the memory that a context sets.
func (b Budget) in(ctx context.Context) Budget {
	if bytes, ok := ctx.Value(memoryKey{}).(int64); ok {
		b.Memory = bytes
	}
	return b
}

// searchesMax is how many keys are searched at the same time. Each search needs memory.
const searchesMax = 2

// Linearizable judges each key as a linearizable register, by zones. It is for workloads with one
// writer a key, and strict quorums whose reads write back. There a key has one live version at a
// time, so an answer that shows two is a violation, too. The zones name the operations that
// contradict each other. Porcupine judges again what it can within the budget: if it disagrees,
// the verdict on the key is unknown. The picture is Porcupine's, of the first key that failed.
func Linearizable(b Budget) harness.Checker { return linearizable{b.withDefaults()} }

type linearizable struct{ budget Budget }

func (linearizable) Name() string { return "linearizable" }

func (l linearizable) Check(ctx context.Context, h []harness.Op) harness.Finding {
	l.budget = l.budget.in(ctx)
	f := l.check(ctx, h)
	f.Checker = l.Name()
	return f
}

// A ruling is the result for one register: a conflict, a doubt or neither.
type ruling struct {
	conflict *conflict
	doubt    string
}

func (l linearizable) check(ctx context.Context, h []harness.Op) harness.Finding {
	return l.judge(ctx, h, func(r *register) ruling { return l.ruleOne(ctx, r) }, pictureTime)
}

// judge rules on every register and draws the first that failed, if there is time for a picture.
func (l linearizable) judge(ctx context.Context, h []harness.Op, rule func(*register) ruling,
	picture time.Duration,
) harness.Finding {
	rs, err := registers(ctx, h)
	if err != nil {
		return finding.Unknown("the history was not checked: %v", err)
	}
	rulings := make([]ruling, len(rs))
	forAll(len(rs), func(i int) {
		switch err := rs[i].validate(); {
		case rs[i].doubt != "":
			rulings[i].doubt = rs[i].doubt
		case err != nil:
			rulings[i].doubt = err.Error()
		case ctx.Err() != nil:
			rulings[i].doubt = fmt.Sprintf("the check was cut short: %v", context.Cause(ctx))
		default:
			rulings[i] = rule(rs[i])
		}
	})
	f := registersFinding(rs, rulings)
	i := slices.IndexFunc(rulings, func(r ruling) bool { return r.conflict != nil })
	if i >= 0 && picture > 0 {
		f.Picture = l.picture(ctx, rs[i], timeline.Windows(h), picture)
	}
	return f
}

// forAll calls a function with 0 to n-1, two at a time.
func forAll(n int, call func(int)) {
	next := make(chan int)
	var wg sync.WaitGroup
	for range min(searchesMax, n) {
		wg.Go(func() {
			for i := range next {
				call(i)
			}
		})
	}
	for i := range n {
		next <- i
	}
	close(next)
	wg.Wait()
}

// byZones is the ruling of the zones alone.
func byZones(r *register) ruling { return ruling{conflict: zones(r.ops)} }

func (l linearizable) ruleOne(ctx context.Context, r *register) ruling {
	con := zones(r.ops)
	legal, doubt := l.search(ctx, r.steps())
	return reconcile(con, legal, doubt)
}

// reconcile joins the result of the zones, which is exact, with that of the search. A doubt is why
// the search has none, and changes nothing.
func reconcile(con *conflict, legal bool, doubt string) ruling {
	if doubt == "" && legal != (con == nil) {
		return ruling{doubt: fmt.Sprintf(
			"the checkers disagree: by Porcupine it is linearizable: %t; by zones: %t", legal,
			con == nil)}
	}
	return ruling{conflict: con}
}
