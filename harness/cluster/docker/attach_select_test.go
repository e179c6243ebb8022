package docker

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

// parseContainers builds containers from lines of the form "PROJECT/SERVICE NAME IMAGE PORT...".
func parseContainers(lines ...string) (all []userContainer) {
	for i, line := range lines {
		words := strings.Fields(line)
		project, service, _ := strings.Cut(words[0], "/")
		c := userContainer{
			id: fmt.Sprintf("%012x", 0xabc000+i), name: words[1], image: words[2], state: "running",
			labels:      map[string]string{labelProject: project, labelService: service},
			networkMode: "net", startedAt: "now",
			endpoints: []networkEndpoint{{
				network: "net", address: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}),
				name: "net",
			}},
			ports: map[int][]netip.AddrPort{},
		}
		if project == "-" {
			c.labels = map[string]string{"role": service}
		}

		for _, p := range words[3:] {
			var port int
			_, _ = fmt.Sscan(p, &port)
			c.ports[port] = nil
		}

		c.networkOwner = c.id
		all = append(all, c)
	}
	return all
}

var manyGuests = parseContainers(
	"shop/redis shop_redis_10 redis 6379 16379", "shop/redis shop_redis_2 redis 6379 16379",
	"shop/web shop_web_1 web 80",
	"etcd/b etcd-b etcd 2379 2380", "etcd/a etcd-a etcd 2379 2380", "etcd/a etcd-a-run etcd 2379",
	"-/db lone db 5432", "-/db other db 5432", "-/x mine cartwheel",
)

func TestNodesAreSelectedByProjectNameIDOrLabel(t *testing.T) {
	all := slices.Clone(manyGuests)
	all[5].labels = maps.Clone(all[5].labels)
	all[5].labels[labelOneOff] = "True"
	all[8].labels = map[string]string{labelRun: "r1", "role": "db"}

	for _, c := range []struct {
		at   string
		port int
		want string // the names, or part of the error message
	}{
		{at: "etcd", want: "etcd-a etcd-b"},
		{at: "shop/redis", want: "shop_redis_2 shop_redis_10"},
		{at: "shop", port: 6379, want: "shop_redis_2 shop_redis_10"},
		{at: "shop", want: "which containers of the project shop are the nodes? Set --port to a port " +
			"that only they expose, or choose among shop/redis (redis), shop/web (web)"},
		{at: "shop", port: 1, want: "which containers"},
		{at: "role=db", want: "lone other"},
		{at: "other lone other", want: "lone other"},
		{at: all[6].id[:12], want: "lone"},
		{at: "0000", want: `"0000" matches the IDs of 7 containers`},
		{at: "mine", want: `there is no project or container "mine"; running: etcd, lone, other, shop`},
		{at: "nobody lone", want: `there is no project or container "nobody"`},
		{at: "shop/nobody", want: "there is no"},
		{at: "", want: "no containers to attach to were named; running: etcd"},
	} {
		some, err := selectContainers(all, Attachment{At: strings.Fields(c.at), Port: c.port})
		var names []string
		for _, u := range some {
			names = append(names, u.name)
		}
		got := strings.Join(names, " ")
		if err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q, port %d: got %q, %v; want %q", c.at, c.port, got, err, c.want)
		}
	}

	_, err := selectContainers(nil, Attachment{At: []string{"x"}})
	if err == nil || !strings.Contains(err.Error(), "no container is running") {
		t.Errorf("an empty engine: got %v; want an error that no container is running", err)
	}
}

func TestNamesSortInNaturalOrder(t *testing.T) {
	want := []string{"a", "a1", "a1b", "a01", "a2", "a10", "a10-2", "a10-10", "b"}
	for i, a := range want {
		for j, b := range want {
			if got := compareNatural(a, b); got > 0 != (i > j) || got < 0 != (i < j) {
				t.Errorf("%s and %s: got %d, want the sign of %d", a, b, got, i-j)
			}
		}
	}
}

func TestUnsuitableContainersAreRefusedWithRemedy(t *testing.T) {
	swarm := map[string]string{"com.docker.swarm.task.id": "x"}
	for want, change := range map[string]func(n []userContainer){
		"": func([]userContainer) {},
		"lone is not running but exited: start it first": func(n []userContainer) {
			n[0].state = "exited"
		},
		"docker unpause lone": func(n []userContainer) {
			n[0].state = "paused"
		},
		"start it without --network host": func(n []userContainer) { n[1].networkMode = "host" },
		"lone and other share one network namespace": func(n []userContainer) {
			n[1].networkOwner = n[0].networkOwner
		},
		"start that first":                           func(n []userContainer) { n[1].startedAt = "" },
		"(lone on net, other on none): connect them": func(n []userContainer) { n[1].endpoints = nil },
		"lone belongs to Docker Swarm, which would replace": func(n []userContainer) {
			n[0].labels = swarm
		},
	} {
		nodes := slices.Clone(manyGuests[6:8])
		change(nodes)
		err := checkAttachable(nodes)
		if err == nil != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	err := checkAttachable(make([]userContainer, nodesMax+1))
	if err == nil || !strings.Contains(err.Error(), "64 nodes at most") {
		t.Errorf("too many: got %v; want an error that names the limit of 64 nodes", err)
	}
}

func TestUnsafeFaultsAreRefusedForAttachedNodes(t *testing.T) {
	nodes := slices.Clone(manyGuests[6:8])
	if got := unsupportedFaults(nodes, manyGuests); len(got) > 0 {
		t.Errorf("got %v, want none", got)
	}

	sidecar := manyGuests[2].withNetworkOf(nodes[1])
	autoRemove, six := slices.Clone(nodes), slices.Clone(nodes)
	autoRemove[0].autoRemove = true
	six[0].ipv6Networks, six[1].ipv6Networks = []string{"net"}, []string{"net"}

	for what, got := range map[string]error{
		"has joined the network of other": unsupportedFaults(nodes,
			append([]userContainer{sidecar}, nodes...))["kill"],
		"lone was started with --rm":         unsupportedFaults(autoRemove, autoRemove)["kill"],
		"the network net has IPv6 addresses": unsupportedFaults(six, six)["partition"],
	} {
		if got == nil || !strings.Contains(got.Error(), what) {
			t.Errorf("got %v, want %q", got, what)
		}
	}
}

func TestDefaultPortIsTheOnlyCommonExposedPort(t *testing.T) {
	for _, c := range []struct {
		nodes []userContainer
		asked int
		want  string
	}{
		{nodes: manyGuests[6:8], want: "5432 <nil>"},
		{nodes: manyGuests[3:6], want: "2379 <nil>"},
		{nodes: manyGuests[3:6], asked: 99, want: "99 <nil>"},
		{nodes: manyGuests[3:5], want: "0 the nodes expose the ports 2379 2380: choose the client port"},
		{nodes: manyGuests[5:7], want: "0 there is no TCP port that all nodes expose"},
		{nodes: manyGuests[6:8], asked: 70000, want: "0 port 70000"},
	} {
		port, err := chooseStorePort(c.nodes, c.asked)
		if got := fmt.Sprint(port, " ", err); !strings.HasPrefix(got, c.want) {
			t.Errorf("%v, %d: got %q, want %q", c.nodes, c.asked, got, c.want)
		}
	}
}

func TestDockerDesktopNeedsRelayUnlessPortIsOnLoopback(t *testing.T) {
	for _, c := range []struct {
		desktop         bool
		published, want string // an empty want means that a relay is needed
	}{
		{false, "0.0.0.0:7000", "127.0.0.1:7000"},
		{true, "0.0.0.0:7000", ""},
		{true, "127.0.0.1:7000", "127.0.0.1:7000"},
	} {
		u := userContainer{ports: map[int][]netip.AddrPort{80: {netip.MustParseAddrPort(c.published)}}}
		here := localNetwork{isLocalAddress: netip.Addr.IsLoopback, isDockerDesktop: c.desktop}
		if got := here.location(u, nil, 80).Endpoint; got != c.want {
			t.Errorf("%+v: got %q, want %q", c, got, c.want)
		}
	}
}

func TestCaptureFilterResolvesNodeNames(t *testing.T) {
	names := map[string][]string{"n1": {"10.0.0.1"}, "n10": {"10.0.0.9", "10.1.0.9"}}
	got := resolveFilterNames("(host n1 or src host n10) and not port 10", names)
	if got != "(host 10.0.0.1 or src host (10.0.0.9 or 10.1.0.9)) and not port 10" {
		t.Errorf("got %q, want the names replaced by their addresses", got)
	}

	c := &attachedCluster{
		Cluster:        newCluster(Options{Capture: CaptureAll, Port: 5432}, harness.Layout{}),
		containers:     []userContainer{{endpoints: slices.Clone(manyGuests[0].endpoints)}},
		sharedNetworks: map[string]bool{"net": true},
	}

	c.containers[0].endpoints[0].subnet = netip.MustParsePrefix("10.0.0.0/8")
	c.containers[0].endpoints[0].gateway = netip.MustParseAddr("10.0.0.254")
	want := "net 10.0.0.0/8 and (not host 10.0.0.254 or tcp port 5432)"
	if got, device := c.captureFilterAndDevice(nil); got != want || device != "" {
		t.Errorf("got %q on %q, want %q", got, device, want)
	}
}
