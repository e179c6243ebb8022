package target

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/target/thirdparty"
)

// Admin holds a store's administrative commands, which faults use: Leader, Hooks and Membership.
type Admin = thirdparty.Admin

// CommandFaults lists the nemeses that the store's administrative commands make possible.
func (s Store) CommandFaults() (faults []string) {
	if hooks := slices.Sorted(maps.Keys(s.Admin.Hooks)); len(hooks) > 0 {
		faults = append(faults, "operator="+strings.Join(hooks, "+"))
	}
	if s.Admin.Membership.Members != nil {
		faults = append(faults, "membership")
	}
	if s.Admin.Leader != nil {
		faults = append(faults, "kill=leader")
	}
	return faults
}

// A hook is an administrative command that runs under load, and the way to verify its effect.
type hook struct {
	Run     words  `yaml:"run"`
	Prints  string `yaml:"prints"`
	Changes words  `yaml:"changes"`
	Undo    words  `yaml:"undo"`
}

// membership has the commands that change members, see [thirdparty.Membership].
type membership struct {
	Members words `yaml:"members"`
	Settled words `yaml:"settled"`
	Add     words `yaml:"add"`
	Join    words `yaml:"join"`
	Leave   words `yaml:"leave"`
	Remove  words `yaml:"remove"`
}

// options returns the container options of the store's nodes, including nodes that join later.
func (f *file) options(r Run) docker.Options {
	o := f.optionsAt(contextOf, r)
	if len(f.Membership.Members) > 0 {
		joining := f.optionsAt(joiningContext, r)
		o.Custom.Joining = &joining
	}
	return o
}

// membershipCommand returns a command whose templates are filled for the node that joins or
// leaves.
func membershipCommand(words []string) thirdparty.Command {
	if len(words) == 0 {
		return nil
	}
	return func(n harness.NodeID, members map[harness.NodeID]string, settings map[string]string,
	) []string {
		return joiningContext(n, members, settings).filled(words...)
	}
}

// admin returns the administrative commands of a valid file.
func (f *file) admin() Admin {
	a := Admin{Leader: templated(f.Leader), Hooks: make(map[string]thirdparty.Hook)}
	m := f.Membership
	if len(m.Settled) == 0 {
		m.Settled = f.Quiescent
	}
	a.Membership = thirdparty.Membership{
		Least:   f.Least,
		Members: membershipCommand(m.Members), Settled: membershipCommand(m.Settled),
		Add: membershipCommand(m.Add), Join: membershipCommand(m.Join),
		Leave: membershipCommand(m.Leave), Remove: membershipCommand(m.Remove),
	}
	for name, h := range f.Hooks {
		made := thirdparty.Hook{
			Run: templated(h.Run), Changes: templated(h.Changes), Undo: templated(h.Undo),
		}
		if h.Prints != "" {
			made.Prints = regexp.MustCompile(h.Prints)
		}
		a.Hooks[name] = made
	}
	return a
}

// checkAdmin checks the administrative commands. fills checks the templates of a field.
func (f *file) checkAdmin(all *problems, fills func(field string, texts ...string)) {
	fills("leader", f.Leader...)
	m, given := f.Membership, false
	for name, command := range map[string]words{
		"members": m.Members, "settled": m.Settled, "add": m.Add, "join": m.Join,
		"leave": m.Leave, "remove": m.Remove,
	} {
		given = given || len(command) > 0
		fills("membership."+name, command...)
	}
	all.need(!given || len(m.Members) > 0, "membership",
		"it needs the command members, which verifies each change")
	all.need(!given || len(m.Leave)+len(m.Remove) > 0, "membership",
		"it needs the command leave or remove, because each change is reverted")
	for name, h := range f.Hooks {
		field := "hooks." + name
		all.need(nameOK.MatchString(name), field,
			"a hook's name has 1 to 48 letters, digits, '.', '-' and '_'")
		all.need(len(h.Run) > 0, field, "it needs a command, in the field run")
		all.need(h.Prints != "" || len(h.Changes) > 0, field,
			"an exit status does not show that a hook did anything: add prints, a regular "+
				"expression for its output, or changes, a command whose output it changes")
		prints, err := regexp.Compile(h.Prints)
		all.need(err == nil, field+".prints", "%v", err)
		all.need(err != nil || h.Prints == "" || !prints.MatchString(""), field+".prints",
			"%q also matches a hook that prints nothing", h.Prints)
		fills(field+".run", h.Run...)
		fills(field+".changes", h.Changes...)
		fills(field+".undo", h.Undo...)
	}
}
