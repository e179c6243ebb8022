package hunt

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/internal/report/label"
)

// Limits that keep a part small, however many seeds fail.
const (
	groupsMax = 50   // groups with the same end; one more takes all other failures
	saysMax   = 4000 // bytes of what the first seed of a group said
	gistMax   = 160  // bytes of a message that tell groups apart
)

// A Kind is what the seeds of a group have in common.
type Kind struct {
	// "invalid", "found" (as it must be), "unknown", "crashed", "hung", "diverged" or "not run"
	End     string `json:"end"`
	Checker string `json:"checker,omitempty"`
	// the kind of anomaly; without a checker, a message without its numbers
	What string `json:"what,omitempty"`
}

// String names the kind in one line.
func (k Kind) String() string {
	words := []string{k.End, label.Checker(k.Checker), label.Kind(k.What)}
	if k.End == "found" {
		words[0] = harness.Plan{Control: true}.Word(harness.Invalid)
	}
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), ": ")
}

// Judged reports whether such runs end with a verdict.
func (k Kind) Judged() bool { return slices.Contains([]string{"invalid", "found", "unknown"}, k.End) }

// A Group is the seeds that went wrong in the same way. Each such seed is in one group.
type Group struct {
	Kind
	Count   int      `json:"count"`
	First   Example  `json:"first"`
	Says    string   `json:"says"`              // the remark on the first seed
	Samples []Sample `json:"samples,omitempty"` // in the order of their seeds
}

// An Example is a seed and the command that repeats it.
type Example struct {
	Seed   uint64 `json:"seed,string"`
	Repeat string `json:"repeat"`
	Run    string `json:"run,omitempty"` // its folder, relative to the hunt's, if it was kept
}

// kindOf tells the kind of a seed that is not valid.
func kindOf(o seeds.Outcome) Kind {
	f := read(o)
	switch {
	case o.End == seeds.Diverged:
		return Kind{End: o.End.String()}
	case o.End == seeds.Hung:
		return Kind{End: o.End.String(), What: place(culprits(o.Stderr))}
	case o.End == seeds.Crashed:
		what := strings.TrimSpace(gist(o.Stderr) + " " + place(o.Stderr))
		return Kind{End: o.End.String(), What: what}
	case o.Report.Error != "":
		return Kind{End: "not run", What: gist(o.Report.Error)}
	}
	k := Kind{string(f.Verdict), f.Checker, cmp.Or(f.Anomaly, gist(strings.Join(f.Reasons, "\n")))}
	if f.Control && f.Verdict == harness.Invalid {
		k.End = "found"
	}
	return k
}

var (
	number   = regexp.MustCompile(`0x[0-9a-f]+|[0-9]+(\.[0-9]+)?`)
	ourFrame = regexp.MustCompile(`(?m)^cartwheel/(\S+)\(`)
)

// gist returns the first line of a message without its numbers, which differ from seed to seed.
func gist(message string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(message), "\n")
	return clip(number.ReplaceAllString(line, "#"), gistMax)
}

// place names the first of our functions in a dump of stacks.
func place(stacks string) string {
	if m := ourFrame.FindStringSubmatch(stacks); m != nil {
		return "in " + clip(m[1], gistMax)
	}
	return ""
}

// clip returns valid UTF-8, so that a text is still the same after it was saved.
func clip(text string, bytes int) string {
	if len(text) > bytes {
		text = text[:bytes] + "..."
	}
	return strings.ToValidUTF8(text, "?")
}

// join adds later seeds to the group of their kind, which may be new, and returns that group.
func join(groups *[]Group, more Group) *Group {
	others, alike := Kind{End: more.End, What: "all other kinds"}, 0
	for i := range *groups {
		g := &(*groups)[i]
		if g.Kind == more.Kind || g.Kind == others && alike >= groupsMax {
			g.Count += more.Count
			g.Samples = append(g.Samples, more.Samples...)
			return g
		}
		if g.End == more.End {
			alike++
		}
	}
	if alike >= groupsMax {
		more.Kind = others
	}
	*groups = append(*groups, more)
	return &(*groups)[len(*groups)-1]
}

// Add counts the next seed. It returns its group, or nil if it is valid.
func (p *Part) Add(o seeds.Outcome, repeat func(uint64) string) *Group {
	p.Tally.Add(o)
	p.Took += o.Took
	says := Remark(o)
	if says == "" {
		return nil
	}
	f := read(o)
	seed := Example{o.Seed, cmp.Or(f.Repeat, repeat(o.Seed)), f.Run}
	g := join(&p.Groups, Group{Kind: kindOf(o), Count: 1, First: seed, Says: clip(says, saysMax)})
	if g.Checker != "" && len(g.Samples) < p.Plan.Shrink {
		g.Samples = append(g.Samples, Sample{Example: seed})
	}
	return g
}
