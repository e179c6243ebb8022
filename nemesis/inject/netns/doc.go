// Package netns inspects a node's network namespace from inside it: it sends probes, reads the
// counters of packet filter rules, and lists the sockets that listen. [Serve] starts no process.
//
// Reading counters needs CAP_NET_ADMIN, and rules that the nft backend of iptables has written.
package netns
