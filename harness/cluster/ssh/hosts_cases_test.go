package ssh_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

// These are steps of TestHosts, for hosts that differ from a plain Debian.

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got %v, want an error with %q", err, part)
		}
	}
}

func (l lab) test(k engine.Test) harness.Result {
	l.Helper()
	k.SSH, k.SSHConfig, k.Target = hostList, l.config, targetFile
	k.Seed, k.Rate = 1, 30
	res, err := launch.Run(l.Context(), launch.Job{Test: k, Results: l.TempDir()})
	must(l.T, err)
	return res
}

// startCluster returns a running cluster. Its start command is the prefix followed by the arguments
// of run-etcd.
func (l lab) startCluster(prefix ...string) *ssh.Cluster {
	c := l.reused
	c.SetServiceCommands(func(n harness.NodeID, members map[harness.NodeID]string) ssh.Service {
		ip, _, _ := net.SplitHostPort(members[n])
		return ssh.Service{
			Find:  []string{"pgrep", "-x", "etcd"},
			Start: append(slices.Clip(prefix), string(n), ip, string(n)+"=http://"+ip+":2380"),
		}
	})
	must(l.T, c.Start(l.Context()))
	l.Cleanup(func() { _ = c.Stop(l.Context()) })
	return c
}

// install writes a shell script to the first host.
func (l lab) install(name, script string) {
	l.on(0, fmt.Sprintf("cd /usr/local/bin; cat >%s <<'END'\n#!/bin/sh\n%s\nEND\nchmod +x %[1]s", name, script))
}

// canConnect reports whether the first host can open a TCP connection.
func (l lab) canConnect(ip string, port int) bool {
	return l.on(0, fmt.Sprintf("timeout 3 bash -c ': </dev/tcp/%s/%d' 2>/dev/null; echo $?", ip, port)) == "0"
}

func testIPv6(t *testing.T, l lab) {
	var peers []string
	for i := range l.names {
		peers = append(peers, "["+ipv6(i)+"]")
	}

	l.startEtcd(peers, true)
	defer l.startEtcd(l.ips, true)

	res := l.test(engine.Test{Nemesis: "partition=isolate", Time: 10 * time.Second})
	if res.Verdict != harness.Valid || res.Faults[0].Evidence.Dropped == 0 {
		t.Errorf("got %s with %+v: %s, want valid with dropped packets", res.Verdict, res.Faults, res.Reasons)
	}

	ctx, c := t.Context(), l.startCluster("run-etcd")
	link := []harness.Link{{From: "n1", To: "n2"}}
	linkLocal := l.on(1, `ip -o -6 address show scope link | grep -o 'fe80[^/]*'`) + "%eth0"
	must(t, c.Cut(ctx, "f1", link))
	for _, ip := range []string{ipv6(1), linkLocal} {
		if l.canConnect(ip, 2379) || !l.canConnect(ip, 2222) {
			t.Errorf("%s: want the store's port blocked and that of SSH open", ip)
		}
	}

	must(t, c.Mend(ctx, "f1"))
	for _, shape := range []harness.Shape{{Nth: 3}, {Duplicate: 1}, {Corrupt: 0.3}} {
		must(t, c.Shape(ctx, shape.Does()[0], link, shape))
		l.await("the fault affects a packet", func() bool {
			hit, err := c.Shaped(ctx, shape.Does()[0])
			must(t, err)
			return hit[link[0]] > 0
		})
		must(t, c.Unshape(ctx, shape.Does()[0]))
	}
	must(t, c.Stop(ctx))
}

// All clients use one etcd, so the store sends nothing between the hosts.
func testUntouched(t *testing.T, l lab) {
	l.startEtcd(l.ips, false)
	defer l.startEtcd(l.ips, true)
	res := l.test(engine.Test{
		Nemesis: "partition=isolate", Time: 10 * time.Second,
		NodesAt: fmt.Sprintf("n1=%[1]s,n2=%[1]s,n3=%[1]s,n4=%[1]s", l.ips[0]+":2379"),
	})
	if res.Verdict != harness.Unknown || !strings.HasPrefix(res.Reasons[0], "no partition dropped") {
		t.Errorf("got %s: %s, want unknown because no partition dropped a packet", res.Verdict, res.Reasons)
	}
}

// iptables cannot list this firewall. Like most, it trusts the loopback interface.
func testFirewall(t *testing.T, l lab) {
	for _, family := range []string{"ip", "ip6"} {
		l.on(1, `nft 'table `+family+` filter { chain INPUT { type filter hook input priority 0;
			iif lo accept; ct state established accept; tcp dport { 2379, 2381 } drop; }; }'`)
		defer l.on(1, "nft delete table "+family+" filter")
	}

	ctx, c := t.Context(), l.startCluster("run-etcd")
	link := []harness.Link{{From: "n1", To: "n2"}}
	must(t, c.Shape(ctx, "f1", link, harness.Shape{Delay: time.Millisecond, Duplicate: 1}))
	if l.canConnect(l.ips[1], 2379) || l.canConnect(ipv6(1), 2379) || !l.canConnect(l.ips[1], 2380) {
		t.Error("want the firewall to block port 2379, and only that")
	}
	if hit, err := c.Shaped(ctx, "f1"); err != nil || hit[link[0]] == 0 {
		t.Errorf("got %v, %v, want shaped packets", hit, err)
	}

	must(t, c.Cut(ctx, "f2", link))
	if open, err := c.Probe(ctx, link); err != nil || open[link[0]] {
		t.Errorf("got %v, %v, want a blocked link", open, err)
	}
	must(t, c.Stop(ctx))
}

func testNativeMangle(t *testing.T, l lab) {
	ctx, c := t.Context(), l.startCluster("run-etcd")
	must(t, c.Cut(ctx, "f1", clustertest.AllLinks(c.Nodes())))
	l.on(0, "nft insert rule ip6 mangle INPUT ct state new tcp dport '{ 1, 2 }' drop")
	defer l.on(0, "nft flush chain ip6 mangle INPUT")
	must(t, c.Stop(ctx))
	l.awaitPristine()

	const rules = "nft -s -a list ruleset 2>/dev/null"
	before := l.on(0, rules)
	wantError(t, cluster(t, l.config).Refuses("partition"), "n1 ", "native nftables rules")
	if after := l.on(0, rules); after != before {
		t.Errorf("the refused host had the rules\n%s\nand has\n%s", before, after)
	}
}

// Enterprise Linux 8 packages iptables in this way.
func testPlainNames(t *testing.T, l lab) {
	l.on(0, `cd /usr/sbin; mkdir /hidden; mv ip*tables-{nft,legacy}* /hidden
		for f in ip{,6}tables{,-save,-restore}; do ln -sf xtables-nft-multi $f; done`)
	defer l.on(0, "mv /hidden/* /usr/sbin")
	ctx, c := t.Context(), l.startCluster("run-etcd")
	link := []harness.Link{{From: "n2", To: "n1"}}
	must(t, c.Refuses("partition"), c.Cut(ctx, "f1", link))
	if open, err := c.Probe(ctx, link); err != nil || open[link[0]] {
		t.Errorf("got %v, %v, want a blocked link", open, err)
	}
	must(t, c.Stop(ctx))
}

// Like PostgreSQL, this store does not start while the process in its pid file exists.
func testWrappers(t *testing.T, l lab) {
	l.install("with-pid-file", `! kill -0 "$(cat /run/etcd.pid)" || exit 1
		echo $$ >/run/etcd.pid; exec run-etcd "$@"`)
	for _, wrapper := range [][]string{
		{"runuser", "-u", "root", "--", "with-pid-file"},
		{"sudo", "su", "-s", "/usr/local/bin/with-pid-file", "root"},
	} {
		ctx, c := t.Context(), l.startCluster(wrapper...)
		must(t, c.Kill(ctx, "n1"), c.Restart(ctx, "n1"), c.Pause(ctx, "n1"), c.Resume(ctx, "n1"))
		if got := l.faults(0); strings.Contains(got, "paused") {
			t.Errorf("%s: after Resume the host has: %s; want nothing paused", wrapper[0], got)
		}
		must(t, c.Kill(ctx, "n1"), c.Restart(ctx, "n1"))
		must(t, c.Pause(ctx, "n1"), c.Kill(ctx, "n1"), c.Stop(ctx))
	}
}

// The fake systemctl allows one start until "reset-failed".
func testStartLimit(t *testing.T, l lab) {
	l.install("systemctl", `case "$1 $2" in
		"reset-failed etcd") rm -f /run/started ;;
		"start etcd") [ ! -e /run/started ] && touch /run/started && shift 2 && setsid -f run-etcd "$@" ;;
		esac`)
	ctx, c := t.Context(), l.startCluster("systemctl", "start", "etcd")
	must(t, c.Kill(ctx, "n1"), c.Restart(ctx, "n1"), c.Kill(ctx, "n1"), c.Restart(ctx, "n1"))
	must(t, c.Kill(ctx, "n1"), c.Stop(ctx))
}

func testStoreExits(t *testing.T, l lab) {
	l.install("flaky", `[ -e /run/repaired ] && exec run-etcd "$@"
		cp /bin/sleep /tmp/etcd; exec /tmp/etcd 0.5`)
	ctx, c := t.Context(), l.startCluster("flaky")
	must(t, c.Kill(ctx, "n1"))
	if c.Restart(ctx, "n1") == nil {
		t.Error("a start counted although the store exited")
	}

	l.on(1, "pkill -9 -x etcd") // the guard also restarts a store that has crashed
	l.on(1, "ln -s run-etcd /usr/local/bin/flaky")
	err := c.Stop(ctx)
	wantError(t, err, "n1 (", "the store is down", "on the host: flaky n1 ", "cartwheel doctor --ssh "+hostList)
	if strings.Contains(fmt.Sprint(err), "n2 (") {
		t.Errorf("n2 was not restarted: %v", err)
	}
	l.on(0, "touch /run/repaired")
	must(t, cluster(t, l.config).SurveyHosts().Err)
}

// A chain cannot be deleted while another rule jumps to it.
func testRulesLeft(t *testing.T, l lab) {
	ctx, c := t.Context(), l.startCluster("run-etcd")
	must(t, c.Cut(ctx, "f1", []harness.Link{{From: "n2", To: "n1"}}))
	l.on(0, "iptables -t mangle -A MINE -j CARTWHEEL-IN")
	wantError(t, c.Stop(ctx), "n1 (", "rules are left", "cartwheel doctor --ssh")
	if !l.canConnect(l.ips[1], 2379) {
		t.Error("the partition has outlived the run")
	}
	l.on(0, "iptables -t mangle -F MINE")
	must(t, cluster(t, l.config).SurveyHosts().Err)
}
