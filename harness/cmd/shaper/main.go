// Shaper injects and verifies faults beside a node. The harness runs it in the node's sidecars; it
// is not meant to be used by hand.
//
//	shaper serve     disturbs packets until it gets SIGTERM
//	shaper probe     exits with 0 if it could serve here
//	shaper control   sends requests from standard input to the server, prints its replies
//	shaper clock [CONTAINER]   skews clocks as standard input requests, until that ends
//	shaper witness   prints the offset of its own clock, for "clock"
//	shaper trace     injects disk faults and holds threads as standard input requests
//	shaper inspect   sends probes, reads packet counters and lists sockets as standard input requests
//	shaper exits     reports the processes of containers that fail, as standard input requests
//	shaper account FILE   turns on process accounting for its PID namespace, for "exits"
//	shaper polls     runs status commands in containers as standard input requests
//	shaper disk      keeps a disk on a loop device, and cuts its power as standard input requests
package main

import (
	"os"

	"cartwheel/nemesis/inject/sidecar"
)

func main() { os.Exit(sidecar.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }
