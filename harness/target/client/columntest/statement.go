package columntest

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
)

// Consistency levels. There is one data center, so the local levels equal the global ones.
const (
	levelOne         = 0x1
	levelQuorum      = 0x4
	levelAll         = 0x5
	levelLocalQuorum = 0x6
	levelSerial      = 0x8
	levelLocalSerial = 0x9
)

func isSerialLevel(level int) bool { return level == levelSerial || level == levelLocalSerial }

type column struct{ name, kind string }

type table struct {
	keyspace, name string
	key            string
	columns        map[string]column
}

var (
	createTablePattern = regexp.MustCompile(`CREATE TABLE (?:IF NOT EXISTS )?(\w+)\.(\w+)\s+\(([^)]*)\)`)
	statementPattern   = regexp.MustCompile(`^(?:SELECT (\w+(?:, \w+)*) FROM|DELETE FROM|UPDATE) (\w+\.\w+)` +
		`(?: SET (\w+) = (?:(\w+) \+ )?\?)? WHERE (\w+) = \?(?: IF (\w+) = (\?|null))?$`)
)

// parseSchema returns the tables of a schema, by their qualified names.
func parseSchema(schema string) map[string]table {
	all := make(map[string]table)
	for _, m := range createTablePattern.FindAllStringSubmatch(schema, -1) {
		t := table{keyspace: m[1], name: m[2], columns: make(map[string]column)}
		for definition := range strings.SplitSeq(m[3], ",") {
			definition, key := strings.CutSuffix(strings.TrimSpace(definition), " PRIMARY KEY")
			name, kind, _ := strings.Cut(definition, " ")
			if t.columns[name] = (column{name, kind}); key {
				t.key = name
			}
		}
		all[t.keyspace+"."+t.name] = t
	}
	return all
}

// A statement reads, changes or deletes one row.
type statement struct {
	verb         string
	table        table
	selected     []column // the columns that are read
	column       column   // the column that is changed
	adds         bool     // the statement adds to the column's value
	condition    column   // the column in the IF clause; zero if there is none
	bound        []column // the column of each bind marker
	keyBindIndex int      // the index of the primary key in bound
}

func (s *Store) parseStatement(text string) (st statement, err error) {
	st.verb, _, _ = strings.Cut(text, " ")
	m := statementPattern.FindStringSubmatch(text)
	if m == nil {
		return st, fmt.Errorf("%w: %s", Syntax, text)
	}

	read, from, set, summand, key, compared, with := m[1], m[2], m[3], m[4], m[5], m[6], m[7]
	if (st.verb == "UPDATE") != (set != "") || read != "" && compared != "" {
		return st, fmt.Errorf("%w: %s", Syntax, text)
	}

	st.table, st.adds = s.tables[from], summand != ""
	for _, name := range append(strings.Split(read, ", "), key, set, compared) {
		if name != "" && typeIDs[st.table.columns[name].kind] == nil {
			return st, fmt.Errorf("%w: there is no column %s in a table %s", Invalid, name, from)
		}
	}

	for name := range strings.SplitSeq(read, ", ") {
		st.selected = append(st.selected, st.table.columns[name])
	}

	st.column, st.condition = st.table.columns[set], st.table.columns[compared]
	switch {
	case key != st.table.key || set == key || compared == key:
		return st, fmt.Errorf("%w: the primary key belongs after WHERE, and only there", Invalid)
	case st.adds && (summand != set || st.column.kind == "text"):
		return st, fmt.Errorf("%w: nothing can be added to %s", Invalid, summand)
	case set != "" && st.column.kind == "counter" && (!st.adds || compared != ""):
		return st, fmt.Errorf("%w: a counter is only added to, without a condition", Invalid)
	case compared != "" && st.condition.kind != "text":
		return st, fmt.Errorf("%w: only texts are compared", Invalid)
	}

	if set != "" {
		st.bound = append(st.bound, st.column)
	}

	st.keyBindIndex = len(st.bound)
	st.bound = append(st.bound, st.table.columns[key])
	if with == "?" {
		st.bound = append(st.bound, st.condition)
	}
	return st, nil
}

// apply applies a write to a row.
func (st statement) apply(r row, value any) {
	name := st.column.name
	had, _ := r[name].([]string)
	more, _ := value.([]string)
	switch {
	case st.verb == "DELETE":
		clear(r)
	case !st.adds:
		r[name] = value
	case st.column.kind == "counter":
		n, _ := r[name].(int64)
		amount, _ := value.(int64)
		r[name] = n + amount
	case st.column.kind == "set<text>":
		r[name] = union(had, more)
	default:
		r[name] = slices.Concat(had, more)
	}
}

// execute returns the result of a statement that a node coordinates.
func (s *Store) execute(coordinator harness.NodeID, st statement, p queryParameters) (frameBody, error) {
	var replicas int
	switch {
	case p.level == levelOne:
		replicas = 1
	case p.level == levelAll:
		replicas = len(s.o.Nodes)
	case p.level == levelQuorum, p.level == levelLocalQuorum, isSerialLevel(p.level) && st.verb == "SELECT":
		replicas = s.quorum()
	default:
		return nil, fmt.Errorf("%w: level %#x is invalid for %s", Invalid, p.level, st.verb)
	}

	key := fmt.Sprint(st.table.name, "/", p.values[st.keyBindIndex])
	if st.verb == "SELECT" {
		r, err := s.readAndUpdateRow(coordinator, key, replicas, nil, nil)
		return rowsResult(st.table, st.selected, p.omitMetadata, r), err
	}

	change := func(r row) { st.apply(r, p.values[0]) }
	if st.condition == (column{}) {
		_, err := s.readAndUpdateRow(coordinator, key, replicas, nil, change)
		return frameBody{}.appendInt(resultVoid), err
	}

	var expected any
	if len(p.values) > st.keyBindIndex+1 {
		expected = p.values[st.keyBindIndex+1]
	}

	old, err := s.readAndUpdateRow(coordinator, key, max(replicas, s.quorum()),
		func(r row) bool { return r[st.condition.name] == expected }, change)
	if err != nil && !errors.Is(err, errConditionFailed) {
		return nil, err
	}

	shown := []column{{"[applied]", "boolean"}}
	if s.o.Scylla || err != nil && len(old) > 0 {
		shown = append(shown, st.condition)
	}
	old["[applied]"] = err == nil
	return rowsResult(st.table, shown, p.omitMetadata, old), nil
}
