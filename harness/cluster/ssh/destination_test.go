package ssh

//cartwheel:test slow

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestParse(t *testing.T) {
	got, err := ParseDestinations("n1=db1, b=ann@corp@db-2.example:2222,c=[fe80::1%eth0]:22,d=root@[::1]")
	want := []Destination{
		{"n1", "db1", 0},
		{"b", "ann@corp@db-2.example", 2222},
		{"c", "fe80::1%eth0", 22},
		{"d", "root@::1", 0},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}

	for list, want := range map[string]string{
		"":                 "write NAME=",
		"db1":              "write NAME=",
		"n1=":              "write NAME=",
		"n1=@db":           "write NAME=",
		"n1=-oOption":      "write NAME=",
		"n1=-l@db":         "write NAME=",
		"n1=db;ls":         "write NAME=",
		"n1=::1":           "write NAME=",
		"n1=db:0":          "1 to 65535",
		"n1=db:ssh":        "1 to 65535",
		"a/b=db":           "only letters",
		"clients=db":       "reserved",
		"n1=a,n1=b":        "unique name",
		"n1=a@db,n2=a@db":  "unique name",
		"n1=db,,n2=second": "write NAME=",
	} {
		if _, err := ParseDestinations(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", list, err, want)
		}
	}
}

// checkParse checks that an accepted destination contains no option or shell syntax, and survives
// a round trip through String.
func checkParse(t *testing.T, list string) {
	all, _ := ParseDestinations(list)
	for _, d := range all {
		again, err := ParseDestinations(fmt.Sprintf("%s=%s", d.Node, d))
		if err != nil || again[0] != d || d.Host[0] == '-' || d.Host[strings.LastIndex(d.Host, "@")+1] == '-' ||
			strings.ContainsAny(d.Host, " \n;$`'\"\\|&") {
			t.Errorf("%q: got %+v, and from that %+v, %v; want the same, with a host that is safe in a command",
				list, d, again, err)
		}
	}
}

func TestParseRoundTrip(t *testing.T) {
	r, parts := rand.New(rand.NewPCG(1, 2)), strings.Split("a b 22 : @ [ ] - ; % ,b= ::1", " ")
	for range 20000 {
		list := "a="
		for range r.IntN(7) {
			list += parts[r.IntN(len(parts))]
		}
		checkParse(t, list)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("n1=root@[::1]:22,n2=db")
	f.Fuzz(checkParse)
}

func TestLocate(t *testing.T) {
	var hosts []*host
	for _, line := range []string{
		"x86_64 192.0.2.9 50000 192.0.2.1 22 172.17.0.1 198.51.100.1 192.0.2.1",
		"aarch64 192.0.2.1 50000 192.0.2.2 2222 2001:db8::2 172.17.0.1 192.0.2.2 ::1",
	} {
		h, err := parseHostInfo(line)
		if err != nil {
			t.Fatal(err)
		}
		hosts = append(hosts, &host{hostInfo: h})
	}

	if err := setHostLocations(hosts, func(harness.NodeID) string { return "" }, 1); err != nil {
		t.Fatal(err)
	}

	// Both hosts have the same container bridge address, and the first is the jump host of the
	// second.
	for i, want := range []string{
		"amd64 22 [{ 192.0.2.1} { 198.51.100.1}] [192.0.2.9]",
		"arm64 2222 [{ 192.0.2.2} { 2001:db8::2}] []",
	} {
		at := hosts[i].network.Location.Load()
		got := fmt.Sprintf("%s %d %v %v", hosts[i].arch, hosts[i].sshPort, at.Addresses, at.Clients.SourceAddrs)
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}

	hosts[1].addresses = []netip.Addr{netip.MustParseAddr("172.17.0.1"), hosts[1].addresses[2]}
	if err := setHostLocations(hosts, func(harness.NodeID) string { return "" }, 1); err == nil {
		t.Error("a host without an IPv4 address of its own was accepted")
	}
	if _, err := parseHostInfo("x86_64 - - - - 192.0.2.1"); err == nil {
		t.Error("a host whose SSH port is unknown was accepted")
	}
}

func TestSystemdUnits(t *testing.T) {
	for command, want := range map[string]string{
		"systemctl start etcd":                                "etcd",
		"/bin/systemctl --no-block restart ceph-osd@0 a.b":    "ceph-osd@0 a.b",
		"sh -c systemctl start --wait a && systemctl start b": "a b",
		"service postgresql start":                            "postgresql",
		"run-etcd start":                                      "",
	} {
		if got := strings.Join(systemdUnits(strings.Fields(command)), " "); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
