package nemesis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

var gatewayLayout = harness.Layout{Roles: []harness.ServiceRole{
	{Name: "gateway", Nodes: []harness.NodeID{"n1"}, ServesClients: true},
	{Name: "index", Nodes: []harness.NodeID{"n2"}, HasData: true},
	{Name: "master", Nodes: []harness.NodeID{"n3", "n4", "n5"}},
	{Name: "storage", Nodes: []harness.NodeID{"n6", "n7", "n8"}, HasData: true},
}}

type clusterWithRoles struct{ *fake.Cluster }

func (clusterWithRoles) Layout() harness.Layout { return gatewayLayout }

// rolesHit describes each different choice of nodes in a plan by the roles of those nodes.
func rolesHit(plan []harness.Fault) string {
	var choices []string
	for _, f := range plan {
		var names []string
		for _, n := range f.Nodes {
			names = append(names, gatewayLayout.RoleOf(n).Name)
		}
		choices = append(choices, strings.Join(names, "+"))
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(choices))), " ")
}

func drawWithRoles(k Kind, name string) []harness.Fault {
	r := rand.New(rand.NewPCG(1, 2))
	nodes := gatewayLayout.NodesOr(nil)
	return k.forLayout(gatewayLayout).planFaults(r, nodes, 20*time.Minute, schedule.Timing{}, []string{name})
}

func TestFaultsCountWithinTheRolesThatSupportThem(t *testing.T) {
	for _, c := range []struct {
		kind       Kind
		name, want string
	}{
		{killFaults, "one", "gateway index master storage"},
		{killFaults, "minority", "master storage"},
		{killFaults, "majority", "master+master storage+storage"},
		{killFaults, "all", "gateway+index+master+master+master+storage+storage+storage"},
		{killFaults, Rotating, "master+master+master storage+storage+storage"},
		{powerFaults, "one", "index storage"},
		{powerFaults, "all", "index+storage+storage+storage"},
		{diskFaults, harness.DiskFull, "index storage"},
		{crashFaults, AtCall, "index storage"},
		{crashFaults, AtFunction, "gateway index master storage"},
		{partitionFaults, "isolate", "gateway index master storage"},
		{partitionFaults, "minority", "master storage"},
		{partitionFaults, "client-one", "gateway"},
	} {
		if got := rolesHit(drawWithRoles(c.kind, c.name)); got != c.want {
			t.Errorf("%s=%s: got %q, want %q", c.kind.Name, c.name, got, c.want)
		}
	}
}

func TestPartitionsOfARoleSplitTheWholeCluster(t *testing.T) {
	for _, name := range []string{"isolate", "minority", halvesName} {
		for _, f := range drawWithRoles(partitionFaults, name) {
			if want := grudge.LinksAcross(gatewayLayout.NodesOr(nil), f.Nodes); !slices.Equal(f.Links, want) {
				t.Fatalf("%s of %v: got %v, want %v", name, f.Nodes, f.Links, want)
			}
		}
	}
}

func TestCheckRefusesAFaultThatFitsNoRole(t *testing.T) {
	err := (&Partition{Names: []string{"client-majority"}}).Check(clusterWithRoles{fake.New(8)})
	if want := "no role that supports"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestOverlappingFaultsStayInTheirRoles(t *testing.T) {
	cluster := clusterWithRoles{fake.New(8)}
	disk := &Disk{Names: []string{harness.DiskSlow, harness.DiskRotten}, layout: gatewayLayout, damagedNodes: 1}
	both := compose([]harness.Nemesis{&Kill{layout: gatewayLayout}, disk})
	both.layout = gatewayLayout

	byName := map[string][]harness.Fault{}
	for seed := range uint64(100) {
		for _, f := range both.Plan(rand.New(rand.NewPCG(seed, 0)), cluster.Nodes(), time.Minute) {
			byName[f.Name] = append(byName[f.Name], f)
		}
	}

	for name, want := range map[string]string{harness.DiskSlow: "index storage", harness.DiskRotten: "storage"} {
		if got := rolesHit(byName[name]); got != want {
			t.Errorf("disk=%s: got %q, want %q", name, got, want)
		}
	}
}

var serviceNodes = []harness.NodeID{"n1", "db", "db-1", "db-10", "api_gateway"}

func formatGroups(groups [][]harness.NodeID) string {
	var lists []string
	for _, group := range groups {
		var names []string
		for _, n := range group {
			names = append(names, string(n))
		}
		lists = append(lists, strings.Join(names, "-"))
	}
	return strings.Join(lists, "_")
}

func TestParseNodeGroupsReadsNamesThatContainSeparators(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		want := slices.Collect(slices.Chunk(shuffledCopy(r, serviceNodes), 1+r.IntN(len(serviceNodes))))
		if got := parseNodeGroups(formatGroups(want), serviceNodes); !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}

func FuzzGroupsOf(f *testing.F) {
	f.Add("db-1-db_api_gateway")
	f.Add("_-")
	f.Fuzz(func(t *testing.T, text string) {
		if got := formatGroups(parseNodeGroups(text, serviceNodes)); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	})
}
