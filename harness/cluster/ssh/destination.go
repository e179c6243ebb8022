package ssh

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

const hostsMax = 64

// A Destination is where ssh logs in for a node.
type Destination struct {
	Node harness.NodeID
	Host string // [USER@]HOST, where HOST may be an alias in the user's configuration
	Port int    // 0: the port in ssh's configuration
}

// String returns [USER@]HOST[:PORT].
func (d Destination) String() string {
	at := strings.LastIndex(d.Host, "@") + 1
	return d.Host[:at] + strings.TrimSuffix(net.JoinHostPort(d.Host[at:], strconv.Itoa(d.Port)), ":0")
}

// ssh substitutes user and host names into the shell commands of ProxyCommand and Match, so they
// must not contain shell syntax.
var (
	userPattern = regexp.MustCompile(`^([\w][\w.@+-]*@)?$`)
	hostPattern = regexp.MustCompile(`^[\w:][\w.:%-]*$`)
)

// ParseDestinations reads "n1=[USER@]HOST[:PORT],n2=...". An IPv6 address is written in brackets.
func ParseDestinations(list string) (all []Destination, err error) {
	for part := range strings.SplitSeq(list, ",") {
		d, err := parseDestination(strings.TrimSpace(part))
		if err != nil {
			return nil, fmt.Errorf("ssh %q: %w", part, err)
		}
		if slices.ContainsFunc(all, func(o Destination) bool {
			return o.Node == d.Node || o.String() == d.String()
		}) {
			return nil, fmt.Errorf("ssh %q: each node needs a unique name and host", part)
		}
		all = append(all, d)
	}

	if len(all) > hostsMax {
		return nil, fmt.Errorf("ssh: %d hosts: %d at most", len(all), hostsMax)
	}
	return all, nil
}

func parseDestination(text string) (d Destination, err error) {
	errMalformed := fmt.Errorf("write NAME=[USER@]HOST[:PORT], separated by commas")
	name, login, ok := strings.Cut(text, "=")
	if !ok {
		return d, errMalformed
	}
	if err := inject.CheckName("node", name); err != nil {
		return d, err
	}
	if d.Node = harness.NodeID(name); d.Node == harness.Clients {
		return d, fmt.Errorf("the name %q is reserved", name)
	}

	at := strings.LastIndex(login, "@") + 1
	user, host := login[:at], login[at:]
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	} else if strings.Contains(host, ":") {
		var port string
		if host, port, err = net.SplitHostPort(host); err != nil {
			return d, errMalformed
		}
		if d.Port, err = strconv.Atoi(port); err != nil || d.Port < 1 || d.Port > 65535 {
			return d, fmt.Errorf("port %q: want 1 to 65535", port)
		}
	}

	if !userPattern.MatchString(user) || !hostPattern.MatchString(host) {
		return d, errMalformed
	}
	d.Host = user + host
	return d, nil
}
