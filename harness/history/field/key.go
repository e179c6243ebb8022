package field

import (
	"regexp"
	"strings"

	"cartwheel/harness"
)

// Workload is the name of the only workload whose keys are fields.
const Workload = "fields"

// Created is the field whose put creates a row. It is never written again, so it stands for the row
// in listings, and even under last-write-wins no delete can explain its loss.
const Created = "a"

// NeverWritten is never written. A store may mishandle what follows an empty field.
const NeverWritten = "b"

// Names returns all fields of a row.
func Names() []string { return append([]string{Created, NeverWritten}, MutableNames()...) }

// MutableNames returns the fields that are overwritten and removed.
func MutableNames() []string { return []string{"c", "d"} }

// A key of a mixed run begins with the name of its workload.
var keyParts = regexp.MustCompile(`^(` + Workload + `--)?([a-d])-of-(.*)$`)

// Key returns the key of a field of a row.
func Key(name, row string) string { return name + "-of-" + row }

// SplitKey is the inverse of [Key]. Any other key is a row of its own, and has no name.
func SplitKey(key string) (name, row string) {
	m := keyParts.FindStringSubmatch(key)
	if m == nil {
		return "", key
	}
	return m[2], m[1] + m[3]
}

// UpdatesRewriteCreated reports whether updates of a row repeat its field [Created], because a
// correct store may lose it otherwise: a node that has not seen the row yet makes a version without
// that field, and the latest whole row may win. A store that forbids stale reads must have seen the
// row.
func UpdatesRewriteCreated(t harness.Terms) bool {
	return !t.MergesFields && !t.Model.HasQuorum() && t.Model != harness.Linearizable
}

// BareRowPrefix begins the names of the rows that are exceptions to [UpdatesRewriteCreated]. They
// test what a replica does with an update of a row that it has missed.
const BareRowPrefix = "bare"

// MayBeDropped reports whether a key is the field [Created] of a [BareRowPrefix]. A store may lose
// that field, but its replicas must agree in the end.
func MayBeDropped(key string) bool {
	return strings.HasPrefix(strings.TrimPrefix(key, Workload+"--"), Key(Created, BareRowPrefix))
}
