package netns

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// A Listener is a TCP socket that listens.
type Listener struct {
	Port     int    `json:"port"`
	Loopback bool   `json:"loopback,omitempty"` // others cannot reach its address
	Inode    string `json:"inode"`              // differs if the port is opened again
}

func listListeners() (all []Listener, err error) {
	for _, name := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		table, err := os.Open(name)
		if errors.Is(err, fs.ErrNotExist) { // the kernel has no IPv6
			continue
		} else if err != nil {
			return nil, err
		}

		listeners, err := parseListeners(table)
		if err := errors.Join(err, table.Close()); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, listeners...)
	}
	return all, nil
}

// The kernel prints an address as little-endian words.
var loopbackHexPattern = regexp.MustCompile(`^((0{16}FFFF0000)?\w{6}7F|0{24}01000000)$`)

// parseListeners reads a table of TCP sockets, in which those that listen come first (the kernel's
// Documentation/networking/proc_net_tcp.rst). It reads little beyond them, because the kernel
// searches the connections of the whole machine for the other lines.
func parseListeners(table io.Reader) (all []Listener, err error) {
	const addressField, stateField, inodeField, listening, lineBytes = 1, 3, 9, "0A", 200
	lines := bufio.NewScanner(table)
	lines.Buffer(make([]byte, lineBytes), bufio.MaxScanTokenSize)

	for lines.Scan(); lines.Scan(); { // the first line is the heading
		fields := strings.Fields(lines.Text())
		if len(fields) <= inodeField || fields[stateField] != listening {
			break
		}

		address, hexPort, _ := strings.Cut(fields[addressField], ":")
		port, err := strconv.ParseUint(hexPort, 16, 16)
		if err != nil {
			return nil, err
		}
		all = append(all, Listener{int(port), loopbackHexPattern.MatchString(address), fields[inodeField]})
	}
	return all, lines.Err()
}
