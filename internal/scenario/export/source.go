package export

import (
	"cmp"
	"fmt"
	"go/format"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
	"cartwheel/nemesis/grudge"
)

const fileTemplate = `package %s

import (
	"testing"
	"time"

	%s"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// The checkers judge the answers to these requests.
func %s(t *testing.T) {
	k := %s
	scenario.Test(t, k, func(c *scenario.Cluster) {
		const key = %q
		%sfor %srange %d {
			%s
		}
	})
}
`

// A printer writes the steps of a draft as Go.
type printer struct {
	draft
	nodes []harness.NodeID
	lines []string

	// declarations that the lines need; each is empty until it is used
	ownersVariable, othersVariable, roundClause, harnessImport string
}

// source returns the test file of a draft. nodes are those of the cluster.
func (d draft) source(packageName string, k suite.Config, nodes []harness.NodeID) ([]byte, error) {
	p := &printer{draft: d, nodes: nodes}
	for _, s := range d.steps {
		p.printSleep(s.wait, s.waitGrowth)
		p.printStep(s)
	}
	p.printSleep(d.rest, 0)

	config, roles := p.literal(reflect.ValueOf(k)), ""
	if p.ownersVariable+p.othersVariable != "" {
		roles = fmt.Sprintf("%s, %s := c.Owners(key)\n", cmp.Or(p.ownersVariable, "_"), cmp.Or(p.othersVariable, "_"))
	}
	return format.Source(fmt.Appendf(nil, fileTemplate, packageName, p.harnessImport, testName(k.Suite),
		config, d.key, roles, p.roundClause, d.rounds, strings.Join(p.lines, "\n")))
}

var word = regexp.MustCompile(`[[:alnum:]]+`)

func testName(run string) string {
	name := "Test"
	for _, w := range word.FindAllString(run, -1) {
		name += strings.ToUpper(w[:1]) + w[1:]
	}
	return name
}

func (p *printer) printf(format string, args ...any) {
	p.lines = append(p.lines, fmt.Sprintf(format, args...))
}

func (p *printer) printSleep(d, growth time.Duration) {
	var terms []string
	if d > 0 {
		terms = append(terms, duration(d))
	}
	if growth > 0 {
		p.roundClause = "round := "
		terms = append(terms, "time.Duration(round) * "+duration(growth))
	}

	if terms != nil {
		p.printf("time.Sleep(%s)", strings.Join(terms, " + "))
	}
}

func (p *printer) printStep(s step) {
	var requests, repeated []string
	for _, r := range s.requests {
		requests, repeated = append(requests, p.request(r)), append(repeated, "func() { "+p.request(r)+" }")
	}

	switch {
	case s.fault != nil:
		p.printFaultStep(s, repeated)
	case s.isBurst && len(repeated) == 1:
		p.printf("c.Repeat(%s, %s)", duration(burstTime), repeated[0])
	case s.isBurst:
		p.printf("c.Repeat(%s, func() {\n%s\n})", duration(burstTime), strings.Join(requests, "\n"))
	default:
		p.printf("%s", requests[0])
	}
}

func (p *printer) printFaultStep(s step, repeated []string) {
	switch heal := p.healVariable(s.fault); {
	case s.heals && repeated == nil:
		p.printf("%s()", heal)
	case s.heals:
		p.printf("c.During(%s)", joinWrapped(slices.Insert(repeated, 0, heal)))
	case repeated == nil:
		p.printf("%s := %s", heal, p.injection(*s.fault))
	default:
		inject := fmt.Sprintf("func() { %s = %s }", heal, p.injection(*s.fault))
		p.printf("var %s func()\nc.During(%s)", heal, joinWrapped(slices.Insert(repeated, 0, inject)))
	}
}

// healVariable names the function that heals a fault: heal, restart, heal2 and so on.
func (p *printer) healVariable(f *harness.Fault) string {
	name, number := "heal", 1
	if f.EndsProcesses() {
		name = "restart"
	}

	for _, s := range p.steps[:slices.IndexFunc(p.steps, func(s step) bool { return s.fault == f })] {
		if s.fault != nil && !s.heals && s.fault.EndsProcesses() == f.EndsProcesses() {
			number++
		}
	}
	if number == 1 {
		return name
	}
	return fmt.Sprint(name, number)
}

func (p *printer) request(r request) string {
	node := p.node(r.node)
	client := fmt.Sprintf("c.Client(%s, key)", node)
	switch {
	case r.page != nil:
		return fmt.Sprintf("c.Pages(%s, %q, %d)", node, r.page.Prefix, r.page.Limit)
	case r.f == harness.Get && r.client > 0:
		return fmt.Sprintf("client%d := %s\nclient%[1]d.Get()", r.client, client)
	case r.f == harness.Get:
		return client + ".Get()"
	case r.client > 0:
		client = fmt.Sprintf("client%d.Via(%s)", r.client, node)
	}

	if r.ttl > 0 {
		client += ".WithTTL(" + duration(r.ttl) + ")"
	}
	call := "Delete()"
	if r.f == harness.Put {
		call = fmt.Sprintf("Put(%q)", r.value)
	}
	if !r.insists {
		call = "Try" + call
	}
	return client + "." + call
}

// injection returns the simplest call that injects a fault.
func (p *printer) injection(f harness.Fault) string {
	isolating := grudge.Off(p.nodes, f.Nodes)
	isolates := len(f.Links) == 0 || len(f.Links) == len(isolating) &&
		!slices.ContainsFunc(f.Links, func(l harness.Link) bool { return !slices.Contains(isolating, l) })

	switch {
	case f.Kind == nemesis.PartitionKind && isolates:
		return "c.Partition(" + p.nodeList(f.Nodes) + ")"
	case f.Kind == nemesis.PartitionKind:
		return "c.Cut(scenario.Links{" + p.links(f.Links) + "})"
	case f.Kind == nemesis.PauseKind:
		return "c.Pause(" + p.nodeList(f.Nodes) + ")"
	case f.Kind == nemesis.KillKind && f.Signal != nemesis.SignalTerm && !f.Does(harness.KillsAgain):
		return "c.Kill(" + p.nodeList(f.Nodes) + ")"
	case f.Kind == nemesis.PowerKind && f.Tear == 0:
		return `c.Inject("power", ` + p.nodeList(f.Nodes) + ")"
	}

	f = forScript(f, func(n harness.NodeID) harness.NodeID { return n })
	return "c.InjectFault(" + p.literal(reflect.ValueOf(f)) + ")"
}

func (p *printer) links(links []harness.Link) string {
	receivers := make(map[harness.NodeID][]harness.NodeID)
	for _, l := range links {
		receivers[l.From] = append(receivers[l.From], l.To)
	}

	var entries []string
	for _, from := range slices.Sorted(maps.Keys(receivers)) {
		entries = append(entries, p.node(from)+": {"+p.nodeList(receivers[from])+"}")
	}
	return joinWrapped(entries)
}

func (p *printer) nodeList(nodes []harness.NodeID) string {
	var names []string
	for _, n := range nodes {
		names = append(names, p.node(n))
	}
	return strings.Join(names, ", ")
}

// node names a node by its role for the key, if that is known.
func (p *printer) node(n harness.NodeID) string {
	if i := slices.Index(p.owners, n); i >= 0 {
		p.ownersVariable = "owners"
		return fmt.Sprintf("owners[%d]", i)
	}
	if i := slices.Index(p.others, n); i >= 0 {
		p.othersVariable = "others"
		return fmt.Sprintf("others[%d]", i)
	}
	return fmt.Sprintf("%q", n)
}

// literal returns a value as Go, without the fields that are zero.
func (p *printer) literal(v reflect.Value) string {
	switch value := v.Interface().(type) {
	case harness.NodeID:
		return p.node(value)
	case time.Duration:
		return duration(value)
	}

	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		return "&" + p.literal(v.Elem())
	case reflect.String:
		return fmt.Sprintf("%q", v.String())
	case reflect.Slice:
		for _, element := range v.Seq2() {
			parts = append(parts, strings.TrimPrefix(p.literal(element), element.Type().String()))
		}
	case reflect.Struct:
		if path := v.Type().PkgPath(); path == "cartwheel/harness" {
			p.harnessImport = fmt.Sprintf("%q\n", path)
		}
		for field, value := range v.Fields() {
			if !value.IsZero() {
				parts = append(parts, field.Name+": "+p.literal(value))
			}
		}
	default:
		return fmt.Sprint(v)
	}
	return v.Type().String() + "{" + joinWrapped(parts) + "}"
}

func duration(d time.Duration) string {
	switch {
	case d%time.Second == 0:
		return fmt.Sprint(int64(d/time.Second), " * time.Second")
	case d%time.Millisecond == 0:
		return fmt.Sprint(d.Milliseconds(), " * time.Millisecond")
	}
	return fmt.Sprint(d.Nanoseconds())
}

// listWidthMax leaves room in a line for the indentation and the call.
const listWidthMax = 85

// joinWrapped joins the items of a list, and breaks lines that would get long.
func joinWrapped(items []string) (list string) {
	for i, item := range items {
		switch {
		case i == 0:
			list = item
		case len(list)-strings.LastIndex(list, "\n")+len(item) > listWidthMax:
			list += ",\n" + item
		default:
			list += ", " + item
		}
	}
	return list
}
