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

const fileTemplate = `%s
import (
	%s"testing"
	%s
	%s"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// The checkers decide whether the answers to these requests are right.
%sfunc %s(t *testing.T) {
	k := %s
	scenario.Test(t, k, func(c *scenario.Cluster) {
		%s
	})
}
`

// A printer writes the steps of a draft as Go.
type printer struct {
	draft
	nodes []harness.NodeID
	lines []string

	// declarations that the lines need; each is empty until it is used
	keyVariable, ownersVariable, othersVariable, roundClause string
	fmtImport, timeImport, harnessImport                     string
}

// source returns the test file of a draft, which begins with packageClause. nodes are those of the
// cluster.
func (d draft) source(packageClause string, k suite.Config, nodes []harness.NodeID) ([]byte, error) {
	p := &printer{draft: d, nodes: nodes}
	for _, s := range d.steps {
		p.printSleep(s.wait, s.waitGrowth)
		p.printStep(s)
	}
	p.printSleep(d.rest, 0)

	config, script := p.literal(reflect.ValueOf(k)), p.script()
	return format.Source(fmt.Appendf(nil, fileTemplate, packageClause, p.fmtImport, p.timeImport, p.harnessImport,
		p.omissionsComment(), testName(k.Suite), config, script))
}

// script returns the loop over the rounds, with the variables that the lines have used.
func (p *printer) script() string {
	text := "\n" + strings.Join(p.lines, "\n")
	if p.ownersVariable+p.othersVariable != "" {
		text = fmt.Sprintf("%s, %s := c.Owners(%s)\n",
			cmp.Or(p.ownersVariable, "_"), cmp.Or(p.othersVariable, "_"), p.keyExpression(p.key)) + text
	}
	if p.keyVariable != "" {
		text = fmt.Sprintf("%s := %s\n", p.keyVariable, p.prefixed(p.key)) + text
	}
	if p.hasFreshKeys {
		p.roundClause, p.fmtImport = "round := ", "\"fmt\"\n"
		text = `prefix := fmt.Sprint("r", round, "-")` + "\n" + text
	}

	if p.rounds == 1 {
		return strings.TrimSpace(text)
	}
	return fmt.Sprintf("for %srange %d {\n%s\n}", p.roundClause, p.rounds, strings.TrimSpace(text))
}

func (p *printer) keyExpression(key string) string {
	if key != p.key {
		return p.prefixed(key)
	}
	p.keyVariable = "key"
	return p.keyVariable
}

// prefixed returns the expression for a key with the prefix of the round.
func (p *printer) prefixed(key string) string {
	if p.hasFreshKeys {
		return fmt.Sprintf("prefix + %q", key)
	}
	return fmt.Sprintf("%q", key)
}

func (p *printer) omissionsComment() string {
	const item = "\n//   - "
	return "//\n// Of the run that has failed, the test leaves out:" + item + strings.Join(p.omissions, item) + "\n"
}

var word = regexp.MustCompile(`[[:alnum:]]+`)

func testName(run string) string {
	var name strings.Builder
	name.WriteString("Test")
	for _, w := range word.FindAllString(run, -1) {
		name.WriteString(strings.ToUpper(w[:1]) + w[1:])
	}
	return name.String()
}

func (p *printer) printf(format string, args ...any) {
	p.lines = append(p.lines, fmt.Sprintf(format, args...))
}

func (p *printer) printSleep(d, growth time.Duration) {
	var terms []string
	if d > 0 {
		terms = append(terms, p.duration(d))
	}
	if growth > 0 && p.rounds > 1 {
		p.roundClause = "round := "
		terms = append(terms, "time.Duration(round) * "+p.duration(growth))
	}

	if terms != nil {
		p.printf("time.Sleep(%s)", strings.Join(terms, " + "))
	}
}

func (p *printer) printStep(s step) {
	switch {
	case s.fault != nil:
		var repeated []string
		for _, r := range s.requests {
			repeated = append(repeated, closure(p.request(r)))
		}
		p.printFaultStep(s, repeated)
	case s.isBurst:
		p.printf("c.Repeat(%s, %s)", p.duration(burstTime), closure(p.lanes(s)))
	default:
		p.printf("%s", p.lanes(s))
	}
}

// lanes returns the statements that send the requests of a step once.
func (p *printer) lanes(s step) string {
	var closures []string
	for _, lane := range s.lanes() {
		var statements []string
		for _, r := range lane {
			if r.pause > 0 {
				statements = append(statements, "time.Sleep("+p.duration(r.pause)+")")
			}
			statements = append(statements, p.request(r))
		}

		if !s.isConcurrent() {
			return strings.Join(statements, "\n")
		}
		closures = append(closures, closure(strings.Join(statements, "\n")))
	}
	return "c.Concurrently(\n" + strings.Join(closures, ",\n") + ",\n)"
}

func closure(statements string) string {
	if strings.Contains(statements, "\n") {
		return "func() {\n" + statements + "\n}"
	}
	return "func() { " + statements + " }"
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
	name, number := healVerb(f), 1
	for _, s := range p.steps[:slices.IndexFunc(p.steps, func(s step) bool { return s.fault == f })] {
		if s.fault != nil && !s.heals && healVerb(s.fault) == name {
			number++
		}
	}
	if number == 1 {
		return name
	}
	return fmt.Sprint(name, number)
}

func healVerb(f *harness.Fault) string {
	switch {
	case f.Stays():
		return "awaitEnd"
	case f.EndsProcesses():
		return "restart"
	}
	return "heal"
}

func (p *printer) request(r request) string {
	node := p.node(r.node)
	if r.page != nil {
		return fmt.Sprintf("c.Pages(%s, %s, %d)", node, p.prefixed(r.page.Prefix), r.page.Limit)
	}

	client := fmt.Sprintf("c.Client(%s, %s)", node, p.keyExpression(r.key))
	switch {
	case r.f == harness.Get && r.client > 0:
		return fmt.Sprintf("client%d := %s\nclient%[1]d.Get()", r.client, client)
	case r.f == harness.Get:
		return client + ".Get()"
	case r.client > 0:
		client = fmt.Sprintf("client%d.Via(%s)", r.client, node)
	}

	if r.ttl > 0 {
		client += ".WithTTL(" + p.duration(r.ttl) + ")"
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
	isolating := grudge.LinksAcross(p.nodes, f.Nodes)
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
		return p.duration(value)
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

func (p *printer) duration(d time.Duration) string {
	p.timeImport = "\"time\"\n"
	switch {
	case d%time.Second == 0:
		return fmt.Sprint(int64(d/time.Second), " * time.Second")
	case d%time.Millisecond == 0:
		return fmt.Sprint(d.Milliseconds(), " * time.Millisecond")
	}
	return fmt.Sprint(d.Nanoseconds(), " * time.Nanosecond")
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
