// Package netns reads the state of a node's network namespace from inside it: the counters of
// packet filter rules, and the sockets that listen. [Serve] starts no process and changes nothing.
//
// Reading counters needs CAP_NET_ADMIN, and rules that the nft backend of iptables has written.
package netns
