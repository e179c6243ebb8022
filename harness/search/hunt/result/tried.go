package result

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/verdict/failure"
)

// A Row counts the runs of a hunt on real nodes that used one workload, fault kind, fault or setting.
type Row struct {
	Name    string `json:"-"`
	Runs    int    `json:"runs"`
	Invalid int    `json:"invalid,omitempty"`
	Unknown int    `json:"unknown,omitempty"`
}

// WorkloadRowName names the row of a workload.
func WorkloadRowName(name string) string { return "workload " + name }

// WorkloadRowNames names the rows of workloads that run at once, as in "register+set".
func WorkloadRowNames(name string) (rows []string) {
	if strings.ContainsAny(name, "/ ") { // a command
		return []string{WorkloadRowName(name)}
	}
	for part := range strings.SplitSeq(name, "+") {
		rows = append(rows, WorkloadRowName(part))
	}
	return rows
}

// FaultRowName names the row of a kind of fault, or of a fault as in "partition=halves".
func FaultRowName(name string) string { return "fault " + name }

// SettingRowName names the row of a value that a hunt varies, as in "quorum=strict" or "nodes=5".
func SettingRowName(setting string) string { return "setting " + setting }

// SituationRowName names the row of a situation that every hunt should bring about.
func SituationRowName(name string) string { return "situation " + name }

// episodeRowName names the row of an episode.
func episodeRowName(name string) string { return "episode " + name }

// AsRapidFaultRows renames the rows of faults for a run of rapid faults. They are counted apart, because
// a store may survive them and still fail once it has detected a fault.
func AsRapidFaultRows(rows []string) (renamed []string) {
	for _, row := range rows {
		if strings.HasPrefix(row, FaultRowName("")) {
			row = "rapid " + row
		}
		renamed = append(renamed, row)
	}
	return renamed
}

// faultRowNames names the rows of a fault and its kind. Each script is a kind of its own.
func faultRowNames(f harness.Fault) []string {
	if f.Kind == "script" {
		return []string{FaultRowName(f.Name)}
	}
	return []string{FaultRowName(f.Kind), FaultRowName(f.Kind + "=" + f.Name)}
}

// ShortFaultTime divides short faults from long ones. A store does not detect a short fault, so it
// neither fails over nor stores hints.
const ShortFaultTime = time.Second

// SummarizeRealRun summarizes a run on real nodes, including its workload and its verified faults.
func SummarizeRealRun(res harness.Result) RunSummary {
	f := Summarize(res, 0)
	f.Violation = nil // each failure has its own
	f.Repeat, f.Operations = res.Plan.Repeat, res.Stats.OK
	f.Logged = res.Logged
	f.Claims = res.Claims
	if res.Plan.Workload != "" {
		f.Tried = WorkloadRowNames(res.Plan.Workload)
	}
	if res.Plan.Episode != "" {
		f.Tried = append(f.Tried, episodeRowName(res.Plan.Episode))
	}

	for _, r := range res.Faults {
		if r.Evidence.IsVerified() && failure.IsInjected(r.Fault) {
			together := len(r.Fault.Nodes) > 1 || len(res.Plan.Nodes) == 1
			f.Points.addEvidence(r.Evidence, together && r.Fault.Does(harness.KillsNodes) && r.Evidence.Idle == "")
			f.Faults++
			if r.Evidence.Healed-r.Evidence.Began() < ShortFaultTime {
				f.ShortFaults++
			}
			f.Tried = append(f.Tried, faultRowNames(r.Fault)...)
		}
	}

	f.Tried = slices.Compact(slices.Sorted(slices.Values(f.Tried)))
	return f
}

// addRunToRows adds a run to the rows of its workload and faults.
func (t *Tally) addRunToRows(f RunSummary) {
	row := Row{Runs: 1}
	run := Tally{
		Operations: f.Operations, Faults: f.Faults, ShortFaults: f.ShortFaults,
		Logged: f.Logged, Points: f.Points, Limits: f.Limits, Record: f.Record,
	}

	if f.Verdict == harness.Invalid {
		row.Invalid = 1
	} else if !f.countsAsValid() {
		row.Unknown = 1
	}

	run.Tried = make(map[string]Row)
	for _, name := range f.Tried {
		run.Tried[name] = row
	}

	for _, c := range f.Claims {
		run.addClaim(claimRowOf(c))
	}
	t.mergeCoverage(run)
}

func (t *Tally) mergeCoverage(u Tally) {
	t.Operations += u.Operations
	t.Faults += u.Faults
	t.ShortFaults += u.ShortFaults
	t.Logged = mergeLoggedEvents(t.Logged, u.Logged)
	t.Points.merge(u.Points)
	t.Record.Add(u.Record)
	for _, limit := range u.Limits {
		if !slices.Contains(t.Limits, limit) {
			t.Limits = append(t.Limits, limit)
		}
	}

	for _, row := range u.Claims {
		t.addClaim(row)
	}

	for name, more := range u.Tried {
		if t.Tried == nil {
			t.Tried = make(map[string]Row)
		}
		r := t.Tried[name]
		t.Tried[name] = Row{
			Runs: r.Runs + more.Runs, Invalid: r.Invalid + more.Invalid,
			Unknown: r.Unknown + more.Unknown,
		}
	}
}

// Rows returns a row for each workload, fault and setting, sorted by name. It includes those that
// were available but never ran.
func (r Result) Rows() (rows []Row) {
	names := slices.AppendSeq(slices.Clone(r.Plan.Offered), maps.Keys(r.Tally.Tried))
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		row := r.Tally.Tried[name]
		if row.Name = name; !strings.HasPrefix(name, episodeRowName("")) {
			rows = append(rows, row)
		}
	}
	return rows
}

// EpisodeRows returns a row for each episode that has run, sorted by the episode's name.
func (r Result) EpisodeRows() (rows []Row) {
	for _, name := range slices.Sorted(maps.Keys(r.Tally.Tried)) {
		row, isEpisode := r.Tally.Tried[name], false
		if row.Name, isEpisode = strings.CutPrefix(name, episodeRowName("")); isEpisode {
			rows = append(rows, row)
		}
	}
	return rows
}

// isSearchBudgetSpent reports whether the part may run no further seeds. If there are failures to
// shrink, a third of the budget is reserved for shrinking.
func (p Part) isSearchBudgetSpent() bool {
	if p.Stopped || p.Plan.FailFast && p.Tally.Failures > 0 {
		return true
	}
	limit := p.Plan.Budget
	sampled := func(g Group) bool { return len(g.Samples) > 0 && p.Plan.Known[g.Name] == "" }
	if slices.ContainsFunc(p.Groups, sampled) {
		limit -= limit / 3
	}
	return p.Plan.Budget > 0 && p.Took >= limit
}

// prefixRunPaths prefixes the paths of the part's runs with dir, the part's own subfolder.
func (p *Part) prefixRunPaths(dir string) {
	move := func(link *string) {
		if *link != "" {
			*link = path.Join(dir, *link)
		}
	}
	for i := range p.Tally.Leads {
		move(&p.Tally.Leads[i].Run)
	}

	for i := range p.Groups {
		g := &p.Groups[i]
		move(&g.First.Run)
		for j := range g.Samples {
			move(&g.Samples[j].Run)
			move(&g.Samples[j].Shrunk)
		}
	}
}
