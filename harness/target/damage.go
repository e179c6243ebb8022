package target

import (
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/history/legacy"
)

// damageSpec is the field of a target file that says how files may be damaged, see [docker.Damage].
type damageSpec struct {
	Files    []string `yaml:"files"`
	Nodes    int      `yaml:"nodes"`
	Survives []string `yaml:"survives"`
	Starts   string   `yaml:"starts"`

	ManualRepair string `yaml:"manual-repair"`
}

// options converts the field. Stored runs and regression tests may use a target file that has the
// earlier names of faults.
func (s damageSpec) options() docker.Damage {
	d := docker.Damage{Files: s.Files, Nodes: s.Nodes, ManualRepair: s.ManualRepair}
	for _, name := range s.Survives {
		d.Survives = append(d.Survives, legacy.DiskFault(name))
	}
	return d
}

func (s damageSpec) survivesWipe() bool {
	return slices.Contains(s.options().Survives, harness.DiskWipe)
}

// checkDamage validates the field damage.
func (f *targetFile) checkDamage(all *fieldProblems) {
	for i, pattern := range f.Damage.Files {
		field := fmt.Sprintf("damage.files[%d]", i)
		_, err := path.Match(pattern, "")
		all.require(err == nil, field, "%q: %v", pattern, err)
		all.require(!slices.ContainsFunc(strings.Split(pattern, "/"), func(part string) bool {
			return part == "" || part == "." || part == ".."
		}), field, `%q: want a pattern within the data directory, such as "*.log" or "wal/*"`, pattern)
	}

	all.require(f.Damage.Nodes >= 0 && f.Damage.Nodes < nodesMax/2, "damage.nodes",
		"%d: want a minority of the nodes, 1 or more", f.Damage.Nodes)
	page, err := url.Parse(f.Damage.ManualRepair)
	all.require(f.Damage.ManualRepair == "" || err == nil && page.Host != "", "damage.manual-repair",
		"%q: want the URL of the page on which the store documents the repair", f.Damage.ManualRepair)

	all.require(!f.isDiskless() || f.Damage.Starts == "", "damage.starts", `a store with "data: none" has no files`)

	survivable := []string{harness.DiskRollback, harness.DiskWipe}
	for i, name := range f.Damage.Survives {
		all.require(slices.Contains(survivable, legacy.DiskFault(name)), fmt.Sprintf("damage.survives[%d]", i),
			"%q: want %s or %s", name, harness.DiskRollback, harness.DiskWipe)
		all.require(!f.isDiskless() || legacy.DiskFault(name) != harness.DiskRollback,
			fmt.Sprintf("damage.survives[%d]", i), `a store with "data: none" has no disk to roll back`)
	}
}
