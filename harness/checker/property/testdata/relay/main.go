// Relay is a client program that passes the client protocol through to a server that speaks it.
package main

import (
	"io"
	"log"
	"net"
	"os"
)

func main() {
	server, err := net.Dial("tcp", os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	go func() { _, _ = io.Copy(os.Stdout, server) }()
	_, _ = io.Copy(server, os.Stdin)
}
