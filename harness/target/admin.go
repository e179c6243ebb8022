package target

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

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

// An adminCommandSpec is an administrative command that runs under load, and the way to verify its
// effect.
type adminCommandSpec struct {
	Run     commandWords `yaml:"run"`
	Prints  string       `yaml:"prints"`
	Changes commandWords `yaml:"changes"`
	Undo    commandWords `yaml:"undo"`
}

// membershipSpec has the commands that change members, see [thirdparty.Membership].
type membershipSpec struct {
	Members commandWords `yaml:"members"`
	Settled commandWords `yaml:"settled"`
	Add     commandWords `yaml:"add"`
	Join    commandWords `yaml:"join"`
	Leave   commandWords `yaml:"leave"`
	Remove  commandWords `yaml:"remove"`
}

// containerOptions returns the container options of the store's nodes, including nodes that join
// later.
func (f *targetFile) containerOptions(r engine.Session) docker.Options {
	o := f.containerOptionsWith(newNodeTemplateData, r)
	if len(f.Membership.Members) > 0 {
		joining := f.containerOptionsWith(joiningTemplateData, r)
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
	return func(n harness.NodeID, members map[harness.NodeID]string, settings map[string]string) []string {
		return joiningTemplateData(n, members, settings).renderAll(words...)
	}
}

// adminCommands returns the administrative commands of a valid file.
func (f *targetFile) adminCommands() thirdparty.Admin {
	a := thirdparty.Admin{Leader: templateCommand(f.Leader), Hooks: make(map[string]thirdparty.Hook)}
	m := f.Membership
	if len(m.Settled) == 0 {
		m.Settled = f.Quiescent
	}

	a.Membership = thirdparty.Membership{
		MembersMin: f.Least,
		Members:    membershipCommand(m.Members),
		Settled:    membershipCommand(m.Settled),
		Add:        membershipCommand(m.Add),
		Join:       membershipCommand(m.Join),
		Leave:      membershipCommand(m.Leave),
		Remove:     membershipCommand(m.Remove),
	}

	for name, h := range f.Hooks {
		hook := thirdparty.Hook{
			Run: templateCommand(h.Run), Changes: templateCommand(h.Changes), Undo: templateCommand(h.Undo),
		}
		if h.Prints != "" {
			hook.Prints = regexp.MustCompile(h.Prints)
		}
		a.Hooks[name] = hook
	}
	return a
}

// checkAdmin checks the administrative commands. checkTemplates checks the templates of a field.
func (f *targetFile) checkAdmin(all *fieldProblems, checkTemplates func(field string, texts ...string)) {
	checkTemplates("leader", f.Leader...)
	m, given := f.Membership, false
	for name, command := range map[string]commandWords{
		"members": m.Members, "settled": m.Settled, "add": m.Add, "join": m.Join,
		"leave": m.Leave, "remove": m.Remove,
	} {
		given = given || len(command) > 0
		checkTemplates("membership."+name, command...)
	}

	all.require(!given || len(m.Members) > 0, "membership", "it needs the command members, which verifies each change")
	all.require(!given || len(m.Leave)+len(m.Remove) > 0, "membership",
		"it needs the command leave or remove, because each change is reverted")
	for name, h := range f.Hooks {
		field := "hooks." + name
		all.require(namePattern.MatchString(name), field, "a hook's name has 1 to 48 letters, digits, '.', '-' and '_'")
		all.require(len(h.Run) > 0, field, "it needs a command, in the field run")
		all.require(h.Prints != "" || len(h.Changes) > 0, field,
			"an exit status does not show that a hook did anything: add prints, a regular "+
				"expression for its output, or changes, a command whose output it changes")
		prints, err := regexp.Compile(h.Prints)
		all.require(err == nil, field+".prints", "%v", err)
		all.require(err != nil || h.Prints == "" || !prints.MatchString(""), field+".prints",
			"%q also matches a hook that prints nothing", h.Prints)
		checkTemplates(field+".run", h.Run...)
		checkTemplates(field+".changes", h.Changes...)
		checkTemplates(field+".undo", h.Undo...)
	}
}
