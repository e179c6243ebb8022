package target

import (
	"context"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

// scriptedShell is a shell that answers commands from a table. Other commands succeed.
type scriptedShell map[string]struct {
	output string
	status int
}

func (s scriptedShell) Exec(_ context.Context, _ harness.NodeID, command []string) (string, int, error) {
	answer := s[strings.Join(command, " ")]
	return answer.output, answer.status, nil
}

func TestReadyAndQuiescentCommands(t *testing.T) {
	c := fixed.New(map[harness.NodeID]string{"n1": "a:1", "n2": "b:1"})
	for name, protocol := range map[string]thirdparty.Protocol{
		"leaderless": builtinProtocols()["riak"], "with a leader": builtinProtocols()["etcd"],
	} {
		s := Store{Protocol: protocol}
		if _, ok := s.Connect(engine.Session{Shell: scriptedShell{}}).(harness.Quiescer); ok {
			t.Errorf("%s: a store without the command is a Quiescer", name)
		}

		s, err := s.WithCommands("ping {{.Node}}", "transfers {{.Address}}")
		if err != nil {
			t.Fatal(err)
		}

		for want, shell := range map[string]scriptedShell{
			"":                             {},
			"n2: 3 partitions wait":        {"transfers b": {"3 partitions\nwait\n", 1}},
			"n1: transfers: exit status 2": {"transfers a": {"", 2}},
			"the quiescent command did not run on n2: exit status 127: not found": {
				"transfers b": {"not found", 127},
			},
		} {
			got, err := s.Connect(engine.Session{Shell: shell}).(harness.Quiescer).PendingWork(t.Context(), c, nil)
			if err != nil {
				got = err.Error()
			}
			if got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}

		reached := s.Connect(engine.Session{Shell: scriptedShell{"ping n2": {"joining", 1}}})
		if _, roles := reached.(harness.RoleFinder); roles != (name == "with a leader") {
			t.Errorf("%s: has roles: %v; want roles only with a leader", name, roles)
		}
		if err := reached.Ready(t.Context(), c, "n2"); err == nil || err.Error() != "the ready command: joining" {
			t.Errorf("%s: got %v, want \"the ready command: joining\"", name, err)
		}
	}

	if _, err := (Store{}).WithCommands("", "echo {{.Nod}}"); err == nil {
		t.Error("an unknown template is accepted")
	}
}

func TestListAndPeersTemplates(t *testing.T) {
	members := map[harness.NodeID]string{"n1": "a:1", "n2": "b:1", "n3": "c:1"}
	for text, want := range map[string]string{
		`{{peers "ADDRESS:7000"}}`:             "a:7000,c:7000",
		`{{peers "NUMBER=NODE" " "}}`:          "1=n1 3=n3",
		`{{list "server.NUMBER=ADDRESS" ";"}}`: "server.1=a;server.2=b;server.3=c",
	} {
		if got, err := newNodeTemplateData("n2", members, nil).render(text); got != want {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
