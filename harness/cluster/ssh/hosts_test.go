package ssh_test

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/internal/testmark"
)

const (
	hostList   = "n1=tester@first,n2=root@second:2222,n3=third,n4=fourth"
	targetFile = "testdata/etcd.yaml"
)

// setUp is the script that turns a container into an SSH host. Its argument is the SSH port.
const setUp = `
useradd -m -p '*' -s /bin/sh tester
echo 'tester ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/tester
echo 'echo "a login script prints this"' >/root/.bashrc
mkdir -p /run/sshd
echo "$HOST_KEY" >/etc/ssh/key && chmod 600 /etc/ssh/key
echo "$USER_KEY" >/etc/ssh/authorized
cat >/usr/local/bin/run-etcd <<'END'
#!/bin/sh
exec etcd --name="$1" --data-dir=/var/tmp/etcd --initial-cluster="$3" \
	--listen-peer-urls="http://$2:2380" --initial-advertise-peer-urls="http://$2:2380" \
	--listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls="http://$2:2379"
END
printf '%s\n' '#!/bin/sh' 'while :; do run-etcd "$@"; sleep 0.1; done' >/usr/local/bin/supervise
chmod +x /usr/local/bin/*
iptables -t mangle -N MINE && iptables -t mangle -I INPUT -j MINE
exec /usr/sbin/sshd -De -p "$1" -h /etc/ssh/key -o AuthorizedKeysFile=/etc/ssh/authorized`

// A lab has four containers with an SSH server and etcd. The second is reached as root on another
// port, the others through sudo. The lab generates its own keys and ssh configuration.
type lab struct {
	*testing.T
	names  []string
	ips    []string // IPv4 addresses; host i also has ipv6(i)
	config string
	reused *ssh.Cluster // started by several steps, which saves a survey each
	jump   string       // a configuration in which the first host is the jump host of the third
}

func (l lab) run(command ...string) string {
	l.Helper()
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		l.Fatalf("%s: %v\n%s", command[:2], err, out)
	}
	return strings.TrimSpace(string(out))
}

func (l lab) on(i int, script string) string {
	l.Helper()
	return l.run("docker", "exec", l.names[i], "bash", "-c", script)
}

func newLab(t *testing.T) lab {
	testmark.NeedsDocker(t)

	image, err := docker.PackagesImage(t.Context(), docker.Build{}, "openssh-server", "sudo",
		"iptables", "nftables", "iproute2", "procps", "etcd-server", "etcd-client")
	must(t, err)
	name, dir := fmt.Sprintf("ssh-test-%d", os.Getpid()), t.TempDir()
	labels, release, err := docker.Claim(t.Context(), name)
	must(t, err)
	t.Cleanup(release)

	var labeled []string
	for key, value := range labels {
		labeled = append(labeled, "--label", key+"="+value)
	}

	l, keys := lab{T: t, config: filepath.Join(dir, "config")}, map[string]string{}
	for _, key := range []string{"host", "user"} {
		l.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(dir, key))
		keys[key] = l.run("cat", filepath.Join(dir, key))
		keys[key+".pub"] = l.run("cat", filepath.Join(dir, key+".pub"))
	}

	l.run(slices.Concat([]string{"docker", "network", "create"}, labeled, []string{name})...)
	t.Cleanup(func() { l.run("docker", "network", "rm", name) })

	for i, port := range []string{"22", "2222", "22", "22"} {
		node := fmt.Sprintf("%s-%d", name, i+1)
		l.run(slices.Concat([]string{"docker", "run"}, labeled, []string{
			"-d", "--init", "--name", node, "--network", name, "--cap-add=NET_ADMIN",
			"--cap-add=SYS_PTRACE", "--sysctl=net.ipv6.conf.all.disable_ipv6=0",
			"-e", "HOST_KEY=" + keys["host"],
			"-e", "USER_KEY=" + keys["user.pub"], image, "bash", "-ec", setUp, "setup", port,
		})...)
		t.Cleanup(func() { l.run("docker", "rm", "-f", node) })
		l.names = append(l.names, node)
		l.ips = append(l.ips, l.on(i, "hostname -I"))
		l.on(i, "ip address add "+ipv6(i)+"/64 dev eth0 nodad")
	}

	for i := range l.names {
		l.await("the SSH server listens", func() bool {
			return l.on(i, "ss -Hlt '( sport = 22 or sport = 2222 )'") != ""
		})
	}

	l.startEtcd(l.ips, true)
	must(t, os.WriteFile(filepath.Join(dir, "known"), []byte("lab "+keys["host.pub"]+"\n"), 0o600))
	must(t, os.WriteFile(l.config, fmt.Appendf(nil, `
Host first
	HostName %s
Host second
	HostName %s
Host third
	HostName %s
Host fourth
	HostName %s
Host *
	User tester
	IdentityFile %s/user
	IdentitiesOnly yes
	IdentityAgent none
	HostKeyAlias lab
	UserKnownHostsFile %[5]s/known
	GlobalKnownHostsFile /dev/null
	StrictHostKeyChecking yes
	KexAlgorithms curve25519-sha256
`, l.ips[0], l.ips[1], l.ips[2], l.ips[3], dir), 0o600))

	l.jump = l.config + ".jump"
	must(t, os.WriteFile(l.jump, []byte("Include "+l.config+"\nHost third\n\tProxyJump first\n"), 0o600))
	l.reused = cluster(t, l.config)
	l.awaitPristine()
	return l
}

func ipv6(host int) string { return fmt.Sprint("fd00:ca47::", host+1) }

// startEtcd replaces etcd on all hosts with empty members at the given peer addresses. They form
// one cluster if joined is set, and otherwise one cluster each.
func (l lab) startEtcd(peers []string, joined bool) {
	var members []string
	for i, peer := range peers {
		l.on(i, "while pkill -9 -x etcd; do sleep 0.1; done; rm -rf /var/tmp/etcd")
		members = append(members, fmt.Sprintf("n%d=http://%s:2380", i+1, peer))
	}

	for i, node := range l.names {
		cluster := members[i]
		if joined {
			cluster = strings.Join(members, ",")
		}
		l.run("docker", "exec", "-d", node, "run-etcd", fmt.Sprint("n", i+1), peers[i], cluster)
	}

	for i := range l.names {
		l.await("etcd serves", func() bool {
			return l.on(i, "etcdctl endpoint health &>/dev/null; echo $?") == "0"
		})
	}
}

func must(t *testing.T, steps ...error) {
	t.Helper()
	if err := cmp.Or(steps...); err != nil {
		t.Fatal(err)
	}
}

func (l lab) await(what string, is func() bool) {
	l.Helper()
	for limit := time.Now().Add(2 * time.Minute); !is(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(limit) {
			l.Fatalf("timed out waiting until %s", what)
		}
	}
}

// faults is a script that prints one word for each trace that a run has left on a host.
const faults = `
etcd=$(pgrep -x etcd) || echo dead
ps -o stat= -C etcd | grep -q T && echo paused
ps -o stat= -C runuser,su | grep -q T && echo wrapper paused
nft list ruleset 2>/dev/null | grep -q CARTWHEEL && echo rules
iptables-save | grep -q -- '-j MINE' || echo own rules lost
text() { # the first page of a process's vDSO, which has the entry points
	dd if=/proc/$1/mem bs=4096 count=1 status=none \
		skip=$((0x$(grep vdso /proc/$1/maps | cut -d- -f1) / 4096)) | md5sum
}
[ -z "$etcd" ] || [ "$(text $etcd)" = "$(text $$)" ] || echo skewed
ls -d /run/cartwheel /var/tmp/cartwheel.* 2>/dev/null | grep -q . && echo files
pgrep -x 'shaper|exe' >/dev/null && echo shaper
true`

func (l lab) faults(i int) string { return strings.Join(strings.Fields(l.on(i, faults)), " ") }

func (l lab) awaitPristine() {
	l.Helper()
	for i := range l.names {
		last := ""
		l.await("the host is restored", func() bool {
			if now := l.faults(i); now != last {
				last = now
				l.Logf("host %d has: %s", i+1, cmp.Or(now, "nothing"))
			}
			return last == ""
		})
	}
}

func cluster(t *testing.T, config string) *ssh.Cluster { return clusterOf(t, config, targetFile) }

func clusterOf(t *testing.T, config, file string) *ssh.Cluster {
	c, _, err := launch.Hosts(t.Context(), launch.Job{
		SSH: hostList, SSHConfig: config, Target: file,
	})
	must(t, err)
	return c.(*ssh.Cluster)
}

// TestHelperInjectsAndWaits is not a test: it is the harness that TestHosts kills.
func TestHelperInjectsAndWaits(t *testing.T) {
	config := os.Getenv("CARTWHEEL_TEST_SSH_CONFIG")
	if config == "" {
		t.Skip("runs as a child of TestHosts")
	}
	inject(t, cluster(t, config))
	fmt.Println("injected")
	_, _ = io.Copy(io.Discard, os.Stdin) // until killed
}

// inject cuts all links, and skews, pauses and kills one node each.
func inject(t *testing.T, c *ssh.Cluster) {
	ctx, all := t.Context(), clustertest.AllLinks(c.Nodes())
	must(t, c.Start(ctx))
	must(
		t,
		c.Cut(ctx, "f1", all),
		c.Shape(ctx, "f2", all, harness.Shape{Delay: time.Second}),
		c.Cut(ctx, "f3", []harness.Link{{From: "n1", To: harness.Clients}}),
		c.Skew(ctx, "n1", harness.Skew{Offset: time.Hour}),
		c.Pause(ctx, "n2"),
		c.Skew(ctx, "n2", harness.Skew{Drift: 1}),
		c.Kill(ctx, "n3"),
	)
}

func (l lab) expectInjected() {
	l.Helper()
	for i, want := range []string{
		"rules skewed files shaper", "paused rules skewed files shaper", "dead rules files shaper",
	} {
		if got := l.faults(i); got != want {
			l.Errorf("host %d has %q, want %q", i+1, got, want)
		}
	}
}

func TestHosts(t *testing.T) {
	all := newLab(t)
	step := func(name string, test func(*testing.T, lab)) {
		t.Run(name, func(t *testing.T) {
			l := all
			l.T = t
			defer l.awaitPristine()
			test(t, l)
		})
	}

	step("etcd is valid under all faults", func(t *testing.T, l lab) {
		res, err := launch.Run(t.Context(), launch.Job{
			SSH: hostList, SSHConfig: l.jump, Target: targetFile,
			Nemesis: "partition,packet,pause,kill,clock,operator", Time: 40 * time.Second, Rate: 30,
			Seed: 1, Results: t.TempDir(),
		})
		if err != nil || res.Verdict != harness.Valid {
			t.Errorf("got %s, %v: %s; want valid", res.Verdict, err, res.Reasons)
		}
		if !slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
			return strings.HasSuffix(f.Summary, " expected") && len(f.Warnings) == 0
		}) {
			t.Errorf("the exits of killed nodes were not seen: %+v", res.Findings)
		}
	})

	step("only what happens during a run is a crash", func(t *testing.T, l lab) {
		const crashes = "echo 'Segmentation fault' >>/var/log/cartwheel-start.log"
		l.on(0, crashes)
		var once sync.Once
		res, err := launch.Run(t.Context(), launch.Job{
			SSH: hostList, SSHConfig: l.config, Target: targetFile,
			Nemesis: "none", Time: 3 * time.Second, Rate: 30, Seed: 1, Results: t.TempDir(), Progress: func(p runner.Progress) {
				if p.Phase == harness.Load {
					once.Do(func() { l.on(1, crashes) })
				}
			},
		})
		if err != nil || !strings.Contains(res.Reasons[0], "crash freedom: n2 crashed by") {
			t.Errorf("got %s, %v: %s; want a crash of n2", res.Verdict, err, res.Reasons)
		}
	})

	step("the harness is killed", func(t *testing.T, l lab) {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHelperInjectsAndWaits$")
		child.Env = append(os.Environ(), "CARTWHEEL_TEST_SSH_CONFIG="+l.jump)
		_, err := child.StdinPipe()
		must(t, err)
		out, err := child.StdoutPipe()
		must(t, err, child.Start())
		printed := bufio.NewReader(out)
		if line, _ := printed.ReadString('\n'); line != "injected\n" {
			rest, _ := io.ReadAll(printed)
			t.Fatalf("the helper printed %q and then %q, want the line \"injected\"", line, string(rest))
		}

		l.expectInjected()
		if err := cluster(t, l.config).SurveyHosts().Err; err == nil || !strings.Contains(err.Error(), "another run") {
			t.Errorf("a second run: got %v, want a refusal", err)
		}

		l.expectInjected()
		must(t, child.Process.Kill())
		_ = child.Wait()
	})

	step("the connections fall silent", func(t *testing.T, l lab) {
		c := cluster(t, l.config)
		inject(t, c)
		const block = "iptables -t raw -%s PREROUTING -p tcp -m multiport --dports 22,2222 -j DROP"
		for i := range l.names {
			l.on(i, fmt.Sprintf(block, "I"))
		}
		l.awaitPristine()
		for i := range l.names {
			l.on(i, fmt.Sprintf(block, "D"))
		}
		if err := c.Pause(t.Context(), "n1"); err == nil {
			t.Error("a fault was injected without a guard")
		}
		_ = c.Stop(context.Background()) // fails, because the connections are lost
	})

	step("the guards are killed", func(t *testing.T, l lab) {
		c := cluster(t, l.config)
		inject(t, c)
		for i := range l.names {
			l.on(i, `kill -9 $(</run/cartwheel/guard) $(pgrep -f 'shaper clock$') || true`)
		}
		if err := c.Stop(t.Context()); err == nil {
			t.Error("the faults that are left were not reported")
		}
		must(t, cluster(t, l.config).SurveyHosts().Err)
	})

	step("mistakes are refused", func(t *testing.T, l lab) {
		for want, find := range map[string]string{
			"the SSH connection itself": "pgrep -x sshd", "start the store first": "true",
			"must print process ids": "echo etcd", "did not run": "no-such-command",
		} {
			c := cluster(t, l.config)
			c.SetServiceCommands(func(harness.NodeID, map[harness.NodeID]string) ssh.Service {
				return ssh.Service{Find: strings.Fields(find)}
			})
			if err := c.Refuses("pause"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("find %q: got %v, want %q", find, err, want)
			}
		}

		strict := l.config + ".strict"
		must(t, os.WriteFile(strict, []byte("HostKeyAlias unknown\nInclude "+l.config+"\n"), 0o600))
		if err := cluster(t, strict).SurveyHosts().Err; err == nil ||
			!strings.Contains(err.Error(), "Host key verification failed") {
			t.Errorf("an unknown host key: got %v; want a failed verification", err)
		}
	})

	step("faults affect IPv6", testIPv6)
	step("partitions that miss the traffic prove nothing", testUntouched)
	step("a native firewall stays closed", testFirewall)
	step("native rules in the mangle table", testNativeMangle)
	step("iptables has only its plain names", testPlainNames)
	step("the store runs under runuser or su", testWrappers)
	step("systemd limits starts", testStartLimit)
	step("a store that exits is reported", testStoreExits)
	step("leftover rules are reported", testRulesLeft)

	// This comes last, because it leaves nodes running under the supervisor script.
	step("the cluster conforms", func(t *testing.T, l lab) {
		clustertest.Run(t, func() harness.Cluster {
			return clusterOf(t, l.config, "testdata/supervised.yaml")
		})
	})
}
