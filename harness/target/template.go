package target

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

// A nodeTemplateData holds the values that the templates of a target file can use for one node.
type nodeTemplateData struct {
	Node     harness.NodeID
	Number   int // from 1
	Address  string
	First    string // the first node's address
	Previous string // the address of the node before this one; empty for the first
	Nodes    int    // the number of nodes
	Others   int    // Nodes - 1
	Joining  bool   // the node joins a running cluster
	Settings map[string]string
	members  map[harness.NodeID]string
}

// newNodeTemplateData returns the template values of a node. members has the addresses (host:port)
// at which nodes reach each other.
func newNodeTemplateData(
	n harness.NodeID, members map[harness.NodeID]string, settings map[string]string,
) nodeTemplateData {
	all := sortedNodes(members)
	i, previous := slices.Index(all, n), ""
	if i > 0 {
		previous = hostOfAddress(members[all[i-1]])
	}

	return nodeTemplateData{
		Node:     n,
		Number:   1 + i,
		Address:  hostOfAddress(members[n]),
		Previous: previous,
		First:    hostOfAddress(members[all[0]]),
		Nodes:    len(all),
		Others:   len(all) - 1,
		Settings: settings,
		members:  members,
	}
}

// Zone returns the node's zone, or "".
func (p nodeTemplateData) Zone() string { return thirdparty.ZonesFromSettings(p.Settings).Of(p.Node) }

// Zones returns the number of zones.
func (p nodeTemplateData) Zones() int {
	return len(slices.Compact(slices.Sorted(slices.Values(thirdparty.ZonesFromSettings(p.Settings)))))
}

// joiningTemplateData returns the template values of a node that joins or leaves a running cluster.
// First is the address of another member, and Previous is empty.
func joiningTemplateData(
	n harness.NodeID, members map[harness.NodeID]string, settings map[string]string,
) nodeTemplateData {
	p := newNodeTemplateData(n, members, settings)
	p.Joining, p.Previous = true, ""
	p.Number = p.nodeNumber(n, p.Number-1)
	if all := sortedNodes(members); all[0] == n && len(all) > 1 {
		p.First = hostOfAddress(members[all[1]])
	}
	return p
}

// A templateDataFunc is [newNodeTemplateData] or [joiningTemplateData].
type templateDataFunc func(harness.NodeID, map[harness.NodeID]string, map[string]string) nodeTemplateData

// nodeNumber returns the number of the i-th node. During membership changes it comes from the
// node's name, so that n5 keeps the number 5.
func (p nodeTemplateData) nodeNumber(n harness.NodeID, i int) int {
	if digits, ok := strings.CutPrefix(string(n), "n"); ok && p.Joining {
		if k, err := strconv.Atoi(digits); err == nil {
			return k
		}
	}
	return i + 1
}

// sortedNodes sorts nodes so that n2 comes before n10.
func sortedNodes(members map[harness.NodeID]string) []harness.NodeID {
	return slices.SortedFunc(maps.Keys(members), func(a, b harness.NodeID) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
}

func hostOfAddress(address string) string {
	h, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return h
}

// repeatForAllNodes repeats a text for each node, and replaces NODE, NUMBER and ADDRESS in it, and
// ZONE if nodes have one. The default separator is a comma.
func (p nodeTemplateData) repeatForAllNodes(text string, separator ...string) string {
	return p.repeatForNodes("", text, separator)
}

// repeatForPeers is [nodeTemplateData.repeatForAllNodes] without this node.
func (p nodeTemplateData) repeatForPeers(text string, separator ...string) string {
	return p.repeatForNodes(p.Node, text, separator)
}

func (p nodeTemplateData) repeatForNodes(except harness.NodeID, text string, separator []string) string {
	var all []string
	for i, n := range sortedNodes(p.members) {
		if n != except {
			zone := cmp.Or(thirdparty.ZonesFromSettings(p.Settings).Of(n), "ZONE")
			all = append(all, strings.NewReplacer("NODE", string(n), "NUMBER", strconv.Itoa(p.nodeNumber(n, i)),
				"ADDRESS", hostOfAddress(p.members[n]), "ZONE", zone).Replace(text))
		}
	}
	if len(separator) > 0 {
		return strings.Join(all, separator[0])
	}
	return strings.Join(all, ",")
}

func (p nodeTemplateData) parseTemplate(text string) (*template.Template, error) {
	functions := template.FuncMap{"list": p.repeatForAllNodes, "peers": p.repeatForPeers}
	return template.New("").Option("missingkey=error").Funcs(functions).Parse(
		text)
}

// render executes a template for one node.
func (p nodeTemplateData) render(text string) (string, error) {
	t, err := p.parseTemplate(text)
	if err != nil {
		return "", fmt.Errorf("%s", strings.TrimPrefix(err.Error(), "template: "))
	}
	var b strings.Builder
	if err := t.Execute(&b, p); err != nil {
		_, what, _ := strings.Cut(err.Error(), `executing "" at `)
		return "", fmt.Errorf("%s", strings.TrimSuffix(what, fmt.Sprintf(" in type %T", p)))
	}
	return b.String(), nil
}

// renderAll executes templates that are known to be valid, and resolves references to secrets.
func (p nodeTemplateData) renderAll(texts ...string) []string {
	out := make([]string, len(texts))
	for i, text := range texts {
		s, err := p.render(text)
		if err != nil {
			s = text
		}
		out[i] = resolveSecrets(s)
	}
	return out
}

// withExampleZones adds two zones to the settings of an example.
func withExampleZones(settings map[string]string) map[string]string {
	return thirdparty.TemplateSettings(harness.Terms{Settings: settings, Zones: []string{"a", "b"}})
}

// checkTemplate returns an error if a template is invalid. It fills the template for every node of
// an example cluster and for every value of each setting, because a mistake inside an "if" shows
// only when its condition holds.
func checkTemplate(text string, nodes int, settings []thirdparty.Setting) error {
	members := make(map[harness.NodeID]string, nodes)
	for i := range nodes {
		members[harness.NodeID(fmt.Sprintf("n%d", i+1))] = fmt.Sprintf("192.0.2.%d:1", i+1)
	}

	ways := []map[string]string{thirdparty.DefaultSettings(settings)}
	for _, s := range settings {
		for _, value := range s.Values {
			if value == thirdparty.AnyValue {
				continue
			}
			way := thirdparty.DefaultSettings(settings)
			way[s.Name] = value
			ways = append(ways, way)
		}
	}

	ways = append(ways, withExampleZones(thirdparty.DefaultSettings(settings)))
	for _, n := range sortedNodes(members) {
		for _, way := range ways {
			for _, at := range []templateDataFunc{newNodeTemplateData, joiningTemplateData} {
				if _, err := at(n, members, way).render(text); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
