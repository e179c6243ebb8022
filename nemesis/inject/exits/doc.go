// Package exits reports the failures of the processes below a container's first process. It turns
// on process accounting for the container's PID namespace alone, so the kernel writes a record for
// each process that exits there (acct(2), kernel/acct.c). Nothing is traced or slowed down.
//
// [Serve] needs CAP_SYS_PACCT. If it runs in the container's PID namespace, it ends with the
// container. In the machine's PID namespace it outlives the container's restarts, but also needs
// CAP_SYS_PTRACE and CAP_SYS_ADMIN to enter each new namespace.
package exits
