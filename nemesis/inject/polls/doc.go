// Package polls runs a store's status commands in the namespaces of its containers. The engine
// starts several processes of its own for each "docker exec", which costs more than ten times as
// much as a small command.
//
// A command gets the container's files, network, processes, user, environment and capabilities. It
// is not in the container's cgroup, and has the server's profiles of seccomp and AppArmor. So only
// commands that change nothing and leave no process behind should run here.
//
// [Serve] needs the machine's PID namespace, a container's default capabilities, CAP_SYS_ADMIN and
// CAP_SYS_PTRACE.
package polls
