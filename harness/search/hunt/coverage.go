package hunt

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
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

// variedSettingRows returns the rows of all values among which the hunt chooses.
func (h *Hunt) variedSettingRows() (rows []string) {
	if h.Job.Nodes == 0 {
		for _, nodes := range h.offer.Sizes {
			rows = append(rows, clusterSizeRow(nodes))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(h.offer.Values)) {
		for _, value := range h.offer.Values[name] {
			rows = append(rows, result.SettingRowName(name+"="+value))
		}
	}
	return rows
}

// settingRows returns the rows of a round's size and settings, whoever has chosen them.
func (r round) settingRows() []string {
	rows := []string{clusterSizeRow(r.Nodes)}
	for _, setting := range r.Settings {
		rows = append(rows, result.SettingRowName(setting))
	}
	return rows
}

func clusterSizeRow(nodes int) string { return result.SettingRowName(fmt.Sprint("nodes=", nodes)) }

// keyEventTracker follows what happens to the keys of a run while its faults are active.
type keyEventTracker struct {
	active []harness.Fault
	keys   map[string]map[string]bool // by event
}

const nodeUnreachable = "a node was unreachable"

// bugProneFaultEffects has the effects of faults that published bugs need a write to meet.
var bugProneFaultEffects = []struct {
	effects harness.Effect
	while   string
}{
	{harness.BlocksLinks | harness.FreezesNodes | harness.KillsNodes, nodeUnreachable},
	{harness.ChangesMembers, "the members changed"},
	{harness.RunsTask, "a hook ran"},
	{harness.ImpairsDisk, "a disk was faulty"},
}

// noteFault takes the completed injection of a fault, or its heal.
func (k *keyEventTracker) noteFault(f harness.Fault, injected bool) {
	k.active = slices.DeleteFunc(k.active, func(o harness.Fault) bool { return o.ID == f.ID })
	if injected {
		k.active = append(k.active, f)
	}
}

// noteChange takes a client's successful write. change says what it did to its key.
func (k *keyEventTracker) noteChange(key, change string) {
	if k.keys == nil {
		k.keys = map[string]map[string]bool{}
	}

	for _, f := range k.active {
		for _, s := range bugProneFaultEffects {
			if !f.Does(s.effects) {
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
