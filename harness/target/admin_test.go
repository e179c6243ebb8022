package target

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestAdministrativeCommandsAreChecked(t *testing.T) {
	for text, want := range map[string]string{
		"hooks: {a: {run: x}}":                             "add prints",
		"hooks: {a: {prints: x}}":                          "it needs a command",
		"hooks: {a+b: {run: x, prints: x}}":                "a hook's name",
		"hooks: {a: {run: x, prints: '('}}":                "hooks.a.prints: error parsing",
		"hooks: {a: {run: x, prints: '.*'}}":               "prints nothing",
		"hooks: {a: {run: x, changes: '{{.Nod}}'}}":        "hooks.a.changes",
		"hooks: {a: x}":                                    "line 5",
		"leader: '{{.Nod}}'":                               "leader: ",
		"membership: {remove: x}":                          "needs the command members",
		"membership: {members: x, add: y}":                 "leave or remove",
		"command: ['{{if .Joining}}{{.Nod}}{{end}}']":      "command: ",
		"membership: {members: x, leave: y, join: '{{x'} ": "membership.join",
	} {
		_, err := parseTargetFile("f", ".", "", []byte("name: s\nimage: s\nport: 1\nprotocol: etcd\n"+text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestTemplatesOfAJoiningNode(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "a:1", "n3": "c:1", "n5": "e:1"}
	command := membershipCommand([]string{
		"{{.Joining}} {{.Number}} {{.First}} {{.Previous}}",
		`{{list "NUMBER=ADDRESS"}}`,
	})
	for n, want := range map[harness.NodeID]string{"n1": "true 1 c ", "n5": "true 5 a "} {
		if got := command(n, members, nil); !slices.Equal(got, []string{want, "1=a,3=c,5=e"}) {
			t.Errorf("%s: got %q, want %q and \"1=a,3=c,5=e\"", n, got, want)
		}
	}
}

// The sample output follows the manuals. A node that is still joining must not count as a member.
func TestMembershipCommandsParseNodetoolStatus(t *testing.T) {
	const id = "74863177-684b-45f4-99f7-d1006625dc9e"
	nodetool := `[ "$1" = status ] || { echo "$@"; exit; }
echo "--  Address    Load     Tokens  Owns  Host ID                               Rack
UN  10.0.0.11  547 KiB  256     ?     b64cb32a-b32a-46b4-9eeb-e123fa8fc287  rack1
DN  10.0.0.1   617 KiB  256     ?     ` + id + `  rack1
UJ  10.0.0.3   670 KiB  256     ?     4dcdadd2-41f9-4f34-9892-1f20868b27c7  rack1"`

	at := map[harness.NodeID]string{"n1": "10.0.0.1:9042"}
	for name, first := range map[string]string{
		"cassandra": "repair --full --force cartwheel\n",
		"scylladb":  "repair --in-hosts 10.0.0.11 cartwheel\n",
	} {
		m := builtinStore(t, name).Admin.Membership
		if out, err := runWithFakeProgram(t, "nodetool", nodetool, m.Members("n1", at, nil)...); err != nil ||
			strings.Count(out, "10.0.0.") != 2 {
			t.Errorf("%s: members: %q, %v; want two addresses", name, out, err)
		}
		if out, err := runWithFakeProgram(t, "nodetool", nodetool, m.Settled("n1", at, nil)...); err == nil {
			t.Errorf("%s: settled while a node joins: %q", name, out)
		}
		out, _ := runWithFakeProgram(t, "nodetool", nodetool, m.Remove("n1", at, nil)...)
		if out != first+"removenode "+id+"\n" {
			t.Errorf("%s: remove: %q, want removenode %s", name, out, id)
		}
	}
}
