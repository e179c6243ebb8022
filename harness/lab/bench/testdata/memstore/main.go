// Memstore keeps registers in memory, and speaks just enough of Redis's protocol for the workloads
// register and unique. It is fast enough to measure the harness. It prints the addresses of three
// nodes, which share their data, in the form of --nodes-at.
package main

import (
	"bufio"
	"fmt"
	"log"
	"net"
	"strconv"
	"strings"
	"sync"
)

func main() {
	var registers sync.Map
	var nodes []string
	for i := range 3 {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		nodes = append(nodes, fmt.Sprintf("n%d=%s", i+1, listener.Addr()))
		go accept(listener, &registers)
	}

	fmt.Println(strings.Join(nodes, ","))
	select {}
}

func accept(listener net.Listener, registers *sync.Map) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go serve(conn, registers)
	}
}

// serve answers commands whose arguments have no line breaks.
func serve(conn net.Conn, registers *sync.Map) {
	defer conn.Close()

	for lines := bufio.NewScanner(conn); lines.Scan(); {
		count, _ := strconv.Atoi(strings.TrimPrefix(lines.Text(), "*"))
		var command []string
		for len(command) < count && lines.Scan() && lines.Scan() { // a length, and then the argument
			command = append(command, lines.Text())
		}
		fmt.Fprint(conn, execute(command, registers), "\r\n")
	}
}

func execute(command []string, registers *sync.Map) (reply string) {
	switch {
	case len(command) == 3 && command[0] == "SET":
		registers.Store(command[1], command[2])
		return "+OK"
	case len(command) == 2 && command[0] == "GET":
		if value, found := registers.Load(command[1]); found {
			return fmt.Sprintf("$%d\r\n%s", len(value.(string)), value)
		}
		return "$-1"
	case len(command) == 2 && command[0] == "DEL":
		registers.Delete(command[1])
		return ":1"
	case len(command) == 1 && command[0] == "ROLE":
		return "*1\r\n$6\r\nmaster"
	}
	return "-ERR unknown command"
}
