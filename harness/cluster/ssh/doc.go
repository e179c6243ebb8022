// Package ssh injects faults into a store that runs on hosts which the user can log in to.
//
// It starts the user's ssh program, so their configuration, keys, jump hosts and host key checks
// apply. Each host has one connection. Its first session runs a guard (host.sh), which undoes all
// faults when its input ends or falls silent. Further sessions are the [inject.Opener] through
// which package inject writes rules, shapes packets and skews clocks. They refuse to start without
// the guard, so a lost connection is not reopened, and the run's next fault fails.
//
// Everything on a host runs as root, through sudo if needed. Scripts and their arguments travel on
// standard input: they do not depend on the login shell, and no process list shows them.
//
// A [Cluster] is safe for concurrent use.
//
// Only one run at a time can use a host. If the guard is killed too, the next run or "doctor --ssh"
// heals the host. After a run, the package checks that its rules are gone and that the store is
// running. The output of the commands "stop" and "start" stays in /var/log/cartwheel-start.log.
//
// Network faults put their rules into the tables "mangle" and "security". The rules never match TCP
// port 22, or the port of any host's SSH server, so they spare the connection even if a node is the
// jump host. Packet faults delay or duplicate only packets that the firewall has accepted. Rules of
// nftables in the table "mangle" that iptables cannot list prevent network faults. A store that
// restarts during clock skew sees the true time for up to a quarter of a second.
package ssh
