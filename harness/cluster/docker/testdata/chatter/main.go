// Chatter is a minimal store for cluster tests. It keeps sending datagrams to its peers, and
// counts its starts in a file on its volume. It answers each TCP connection with four lines: its
// user and start count, what it has received since the last connection, its wall time, and the
// result of its last disk write.
//
//	chatter PORT [PEER...]
//
// Environment: ADMIN=port answers on a second port too, STUBBORN=1 ignores SIGTERM, and LIVES=n
// fails every start after the n-th.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

func main() {
	fmt.Fprintln(os.Stderr, run(os.Args[1:]))
	os.Exit(1)
}

// run returns only on an error.
func run(args []string) error {
	if len(args) == 0 {
		return fmt.Errorf("usage: chatter PORT [PEER...]")
	}
	obey()
	life, err := count("/data/lives")
	if err != nil {
		return err
	}
	if most, err := strconv.Atoi(os.Getenv("LIVES")); err == nil && life > most {
		return fmt.Errorf("no more lives")
	}
	rooted := os.WriteFile("/elsewhere", nil, 0o600) == nil
	l, err := net.Listen("tcp", ":"+args[0])
	if err != nil {
		return err
	}
	fmt.Println("chatter serves")
	fmt.Fprintln(os.Stderr, "chatter complains")
	for _, peer := range args[1:] {
		conn, err := net.Dial("udp", peer)
		if err != nil {
			return err
		}
		// These goroutines run until the process is killed.
		go talk(conn)
	}
	heard, err := listen(args[0])
	if err != nil {
		return err
	}
	said, err := note("/data/notes")
	if err != nil {
		return err
	}
	tell := func(w io.Writer) {
		fmt.Fprintf(w, "uid %d, writes outside its volume: %v, lives: %d\n", os.Getuid(), rooted,
			life)
		_ = json.NewEncoder(w).Encode(heard())
		fmt.Fprintln(w, time.Now().UnixNano())
		fmt.Fprintln(w, said())
	}
	failed := make(chan error, 2)
	if port := os.Getenv("ADMIN"); port != "" {
		admin, err := net.Listen("tcp", ":"+port)
		if err != nil {
			return err
		}
		go func() { failed <- serve(admin, tell) }()
	}
	go func() { failed <- serve(l, tell) }()
	return <-failed
}

// serve writes the status lines to each connection.
func serve(l net.Listener, tell func(io.Writer)) error {
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		tell(conn)
		_ = conn.Close()
	}
}

// obey exits on SIGTERM. A container's PID 1 has no default signal actions.
func obey() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGQUIT) // some stores shut down on both
	go func() {
		for range signals {
			if os.Getenv("STUBBORN") == "" {
				os.Exit(0)
			}
		}
	}()
}

// count adds one to the number in a file and returns it.
func count(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil && !os.IsNotExist(err) {
		return 0, err
	}
	n, _ := strconv.Atoi(string(text)) // the file is empty or missing at first
	n++
	return n, os.WriteFile(path, []byte(strconv.Itoa(n)), 0o600)
}
