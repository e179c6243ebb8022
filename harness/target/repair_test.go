package target

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/thirdparty"
)

func storeWithRepair(fields string) (Store, error) {
	return parseTargetFile("s.yaml", ".", "", []byte(`name: s
protocol: etcd
port: 1
settings: {hints: [on, off]}
hooks: {sync: {run: "admin sync {{.Node}}", prints: done, changes: admin status}}
`+fields))
}

func TestRepairField(t *testing.T) {
	const bySetting = `repair: ['{{if eq .Settings.hints "on"}}automatic{{else}}never{{end}}']`
	for _, c := range []struct {
		fields, flag string
		want         harness.RepairMode
		wantError    string
	}{
		{fields: "", want: harness.RepairAutomatic},
		{fields: "repair: automatic", want: harness.RepairAutomatic},
		{fields: "repair: never", want: harness.RepairNever},
		{fields: "repair: sync", want: harness.RepairByOperator},
		{fields: "repair: admin repair", want: harness.RepairByOperator},
		{fields: "repair: /bin/repair-{{.Node}}", want: harness.RepairByOperator},
		{fields: bySetting, want: harness.RepairNever},
		{fields: "replication: {converges: true}", flag: "never", want: harness.RepairNever},
		{fields: "repair: never", flag: "automatic", want: harness.RepairAutomatic},
		{fields: "repair: false", wantError: `line 6: repair: "false": write automatic, never,`},
		{fields: "repair: admin {{.Nod}}", wantError: "line 6: repair:"},
		{fields: "repair: never\nreplication: {converges: true}", wantError: "cannot claim that its copies converge"},
		{fields: "repair: |\n  admin flush\n  admin repair\n", wantError: "it cannot have several lines"},
		{flag: "admin flush\nadmin repair", wantError: "it cannot have several lines"},
		{flag: "manual", wantError: `--replica-repair "manual": write automatic`},
	} {
		var claims thirdparty.Claims
		s, err := storeWithRepair(c.fields)
		if err == nil {
			s, err = s.WithRepair(c.flag)
		}
		if err == nil {
			claims, err = s.Claims(map[string]string{"hints": "off"})
		}

		if claims.Repair != c.want || claims.Replication.Converges || (err == nil) != (c.wantError == "") ||
			!strings.Contains(fmt.Sprint(err), c.wantError) {
			t.Errorf("%q with the flag %q: got %+v, %v; want %q, %q", c.fields, c.flag, claims, err, c.want, c.wantError)
		}
	}
}

func TestRepairRunsTheCommandOrTheHook(t *testing.T) {
	cluster := fixed.New(map[harness.NodeID]string{"n1": "a:1", "n2": "b:1"})
	shell := scriptedShell{"admin sync n1": {"done", 0}, "admin repair b": {"no peers", 2}}

	for _, c := range []struct {
		field string
		node  harness.NodeID
		want  string
	}{
		{"sync", "n1", "<nil>"},
		{"sync", "n2", `its output does not match "done": ""`},
		{"admin repair {{.Address}}", "n1", "<nil>"},
		{"admin repair {{.Address}}", "n2", `exit status 2: "no peers"`},
	} {
		s, err := storeWithRepair("repair: " + c.field)
		if err != nil {
			t.Fatal(err)
		}

		err = s.Connect(engine.Session{Shell: shell}).(optional.Repairer).Repair(t.Context(), cluster, c.node)
		if fmt.Sprint(err) != c.want {
			t.Errorf("%s on %s: got %v, want %s", c.field, c.node, err, c.want)
		}
	}
}
