//go:build !linux

package machine

import "net"

// Socket returns conn unchanged. Only Linux supports system calls that bypass the C library.
func Socket(conn net.Conn) net.Conn { return conn }

func setBatchScheduling(bool) error { return nil }
