package batch

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
)

// lineTypeFields are the fields that many lines have in common. They determine a line's
// [RequestType].
type lineTypeFields struct {
	kind      harness.Kind
	f, action string
	node      harness.NodeID
	phase     harness.Phase
	doubt     harness.AnswerDoubt

	ofClient, readOnly, hasKey, hasPage, hasTTL, isNegative bool
}

// A lineType is stored once for all lines with the same lineTypeFields.
type lineType struct {
	lineTypeFields
	id          int
	request     RequestType
	first, last harness.Op // only lineTypes uses them
}

// lineTypes numbers the types of a history's lines, and collects the history's outline.
type lineTypes struct {
	byFields   map[lineTypeFields]*lineType
	byID       []*lineType
	firstReply map[harness.NodeID]harness.Op // some nodes appear only in the replies of replicas
}

// add notes a line, and returns its type. Lines may come in any order.
func (all *lineTypes) add(op *harness.Op) *lineType {
	if all.byFields == nil {
		all.byFields = make(map[lineTypeFields]*lineType)
		all.firstReply = make(map[harness.NodeID]harness.Op)
	}

	fields := lineTypeFields{
		kind:       op.Kind,
		f:          op.F,
		action:     op.Action,
		node:       op.Node,
		phase:      op.Phase,
		doubt:      op.AnswerDoubt(),
		ofClient:   op.Process >= 0,
		readOnly:   op.ReadOnly,
		hasKey:     op.Key != "" || len(op.Keys) > 0,
		hasPage:    op.Page != nil,
		hasTTL:     op.TTL != 0,
		isNegative: strings.HasPrefix(op.Element, "-"),
	}
	t := all.find(&fields)
	switch {
	case t == nil:
		t = &lineType{lineTypeFields: fields, id: len(all.byID), first: *op, last: *op}
		t.request = RequestType{
			Node:     op.Node,
			F:        op.F,
			Function: calls.Call{Inv: op}.Function(),
			Changes:  op.Changes(),
			IsCustom: op.IsCustom(),
			IsScan:   fields.hasPage,
			HasTTL:   fields.hasTTL,
			id:       t.id,
		}
		all.byFields[fields] = t
		all.byID = append(all.byID, t)
	case op.Index < t.first.Index:
		t.first = *op
	case op.Index > t.last.Index:
		t.last = *op
	}

	if op.Meta != nil {
		for _, reply := range op.Meta.Replies {
			if _, known := all.firstReply[reply.Node]; !known {
				all.firstReply[reply.Node] = *op
			}
		}
	}
	return t
}

// find returns the type with some fields, or nil.
func (all *lineTypes) find(fields *lineTypeFields) *lineType {
	const scannedTypesMax = 16 // up to here, comparing is faster than hashing five strings
	if len(all.byID) > scannedTypesMax {
		return all.byFields[*fields]
	}

	for _, t := range all.byID {
		if t.lineTypeFields == *fields {
			return t
		}
	}
	return nil
}

// outline implements [History.Outline].
func (all *lineTypes) outline(shared []harness.Op) []harness.Op {
	lines := slices.Clone(shared)
	for _, t := range all.byID {
		lines = append(lines, t.first, t.last)
	}
	for _, op := range all.firstReply {
		lines = append(lines, op)
	}

	slices.SortStableFunc(lines, func(a, b harness.Op) int { return cmp.Compare(a.Index, b.Index) })
	return slices.CompactFunc(lines, func(a, b harness.Op) bool { return a.Index == b.Index })
}
