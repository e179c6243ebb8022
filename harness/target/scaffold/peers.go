package scaffold

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	peersFlag = regexp.MustCompile(`(?i)^(peers|seeds?|join|members|nodes|cluster)([-_]?(nodes|addrs|list))?$`)
	// peerEntry matches an entry such as n1=http://localhost:7001, whose name and scheme are optional.
	peerEntry = regexp.MustCompile(`^(?:([\w-]+)([=@:]))?(https?://)?[\w.-]*:(\d+)$`)
)

// peersTemplate returns the value of a flag that lists peers, in the form that its default, its
// help or the README shows. It returns "" without such an example, or if the example suggests that
// peers use another port than clients.
func (f programFlag) peersTemplate(port int, readme string) string {
	examples := append([]string{f.defaultValue}, strings.Fields(f.usage)...)
	for _, m := range regexp.MustCompile(`-`+f.name+`[= ]+(\S+)`).FindAllStringSubmatch(readme, -1) {
		examples = append(examples, m[1])
	}

	const localNodesMax = 10 // on one machine, nodes have consecutive ports
	for _, example := range examples {
		entries := strings.Split(strings.Trim(example, "\"'`()."), ",")
		m := peerEntry.FindStringSubmatch(entries[0])
		if m == nil || max(portNumber(m[4])-port, port-portNumber(m[4])) > localNodesMax {
			continue
		}

		function, name := "peers", ""
		if len(entries) > 2 && portNumber(m[4]) == port { // the list includes the node itself
			function = "list"
		}
		if m[1] != "" && strings.Trim(m[1], "0123456789") == "" {
			name = "NUMBER" + m[2]
		} else if m[1] != "" {
			name = "NODE" + m[2]
		}
		return fmt.Sprintf(`{{%s "%s%sADDRESS:%d"}}`, function, name, m[3], port)
	}
	return ""
}
