package realnodes

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/search/hunt"
	"cartwheel/workloads/together"
)

// The forms of a round's data.
const (
	plainData    = "plain data"
	mediumValues = "medium values"
	largeValues  = "large values"
	unusualKeys  = "unusual keys"
)

// combinationName names a fault under a condition: a workload, a form of data, or a pattern.
func combinationName(f namedFault, condition string) string { return f.String() + " with " + condition }

// coverageConditions returns those of a round, except for its workloads.
func (r round) coverageConditions() []string {
	return []string{r.Form, r.Pattern}
}

// combinations returns all that the planner can draw.
func (p *planner) combinations() (all []string) {
	faults := expandFaultChoices(p.offer.Faults)
	for _, f := range faults {
		var conditions []string
		for _, pt := range p.supportedPatterns(patterns, faults) {
			if p.patternAccepts(pt, f) {
				conditions = append(conditions, pt.name)
				alone := faultSelection{pt, []namedFault{f}}
				conditions = append(conditions, p.dataForms(alone, p.offer.Workloads)...)
			}
		}
		for _, name := range p.offer.Workloads {
			conditions = append(conditions, hunt.WorkloadRowNames(name)...)
		}
		for _, condition := range slices.Compact(slices.Sorted(slices.Values(conditions))) {
			all = append(all, combinationName(f, condition))
		}
	}
	return all
}

// coveredCombinations returns the combinations that a run has had, among those that are possible. A
// fault must have been verified, and a workload must have had a successful operation since the
// fault began.
func coveredCombinations(possible []string, a *attempt) (all []string) {
	for _, record := range a.Faults {
		conditions := a.round.coverageConditions()
		for _, row := range hunt.WorkloadRowNames(a.round.Workload) {
			if slices.ContainsFunc(a.observer.workloadsDuringFault(record.Fault.ID), func(name string) bool {
				return name == "" || hunt.WorkloadRowName(name) == row
			}) {
				conditions = append(conditions, row)
			}
		}

		f := record.Fault
		for _, condition := range conditions {
			// An offer may have only the kind of a fault, and has a script under its name.
			for _, f := range []namedFault{{f.Kind, f.Name}, {kind: f.Kind}, {kind: f.Name}} {
				name := combinationName(f, condition)
				if record.Evidence.Proven() && slices.Contains(possible, name) {
					all = append(all, name)
				}
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// variedSettingRows returns the rows of all values among which the hunt chooses.
func (h *Hunt) variedSettingRows() (rows []string) {
	if h.userTest.Nodes == 0 {
		for _, nodes := range h.offer.Sizes {
			rows = append(rows, clusterSizeRow(nodes))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(h.offer.Values)) {
		for _, value := range h.offer.Values[name] {
			rows = append(rows, hunt.SettingRowName(name+"="+value))
		}
	}
	return rows
}

// settingRows returns the rows of a round's size and settings, whoever has chosen them.
func (r round) settingRows() []string {
	rows := []string{clusterSizeRow(r.Nodes)}
	for _, setting := range r.Settings {
		rows = append(rows, hunt.SettingRowName(setting))
	}
	return rows
}

func clusterSizeRow(nodes int) string { return hunt.SettingRowName(fmt.Sprint("nodes=", nodes)) }

// keyEventTracker follows what happens to the keys of a run while its faults are active.
type keyEventTracker struct {
	active        []harness.Fault
	latestFaultID string                     // the id of the last fault that has begun
	workloads     map[string][]string        // by fault id; the only workload of a run has no name
	keys          map[string]map[string]bool // by event
}

// bugProneFaultEffects has the effects of faults that published bugs need a write to meet.
var bugProneFaultEffects = []struct {
	effects harness.Effect
	while   string
}{
	{harness.BlocksLinks | harness.FreezesNodes | harness.KillsNodes, "a node was unreachable"},
	{harness.ChangesMembers, "the members changed"},
	{harness.RunsTask, "a hook ran"},
	{harness.DisturbsDisk, "a disk was faulty"},
}

// noteFault takes the completed injection of a fault, or its heal.
func (k *keyEventTracker) noteFault(f harness.Fault, injected bool) {
	k.active = slices.DeleteFunc(k.active, func(o harness.Fault) bool { return o.ID == f.ID })
	if injected {
		k.active = append(k.active, f)
		k.latestFaultID = f.ID
	}
}

// noteSuccess takes a client's successful operation. change says what it did to its key, if
// anything.
func (k *keyEventTracker) noteSuccess(key, change string, mixed bool) {
	if k.keys == nil {
		k.keys = map[string]map[string]bool{}
		k.workloads = map[string][]string{}
	}

	workload := ""
	if mixed {
		workload = together.Owner(key)
	}

	for _, f := range append(k.active, harness.Fault{ID: k.latestFaultID}) {
		if !slices.Contains(k.workloads[f.ID], workload) {
			k.workloads[f.ID] = append(k.workloads[f.ID], workload)
		}
		for _, s := range bugProneFaultEffects {
			if change == "" || !f.Does(s.effects) {
				continue
			}
			event := change + " while " + s.while
			if k.keys[event] == nil {
				k.keys[event] = map[string]bool{}
			}
			k.keys[event][key] = true
		}
	}
}
