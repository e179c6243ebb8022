package harness

import (
	"fmt"
	"slices"
	"strings"
)

// A ConsistencyModel is the guarantee that a store claims. It decides which checkers a run uses.
type ConsistencyModel string

// Consistency models.
const (
	Linearizable  ConsistencyModel = "linearizable"
	SessionOrder  ConsistencyModel = "session"
	SiblingsKept  ConsistencyModel = "siblings"
	EventuallyOne ConsistencyModel = "eventual"
	LastWriteWins ConsistencyModel = "lww"

	// Quorum is what overlapping read and write quorums guarantee (R + W > N): Lamport's regular
	// register. It extends [EventuallyOne], and the other two extend the models in their names.
	Quorum         ConsistencyModel = "quorum"
	QuorumSiblings ConsistencyModel = "quorum+siblings"
	QuorumLWW      ConsistencyModel = "quorum+lww"
)

// Base returns the model that a quorum model extends, which says how the store resolves conflicts.
// Any other model is its own base.
func (p ConsistencyModel) Base() ConsistencyModel {
	switch p {
	case Quorum:
		return EventuallyOne
	case QuorumSiblings:
		return SiblingsKept
	case QuorumLWW:
		return LastWriteWins
	}
	return p
}

// HasQuorum reports whether p is one of the quorum models.
func (p ConsistencyModel) HasQuorum() bool { return p != p.Base() }

// A Claim describes a consistency model.
type Claim struct {
	Promise ConsistencyModel
	Doc     string // what the store claims
	name    string // the model's name in a sentence
}

// Claims lists the consistency models of single keys and then those of transactions, the strongest
// first.
func Claims() []Claim {
	return append([]Claim{
		{
			Linearizable, "every operation takes effect atomically, between its call and its return",
			"linearizability",
		},
		{Quorum, "a read shows every write acknowledged before it began, or a later one", "quorum consistency"},
		{QuorumSiblings, "quorum, and concurrent writes are kept side by side", "quorum consistency with siblings"},
		{
			QuorumLWW, "quorum, but the store's timestamps decide which write is the later one",
			"quorum consistency with last-write-wins",
		},
		{
			SessionOrder, "read-your-writes and monotonic reads, in addition to eventual consistency",
			"session consistency",
		},
		{
			SiblingsKept, "concurrent writes are kept side by side until a client merges them",
			"eventual consistency with siblings",
		},
		{
			EventuallyOne, "an acknowledged write stays until a later one, and all nodes agree in the end",
			"eventual consistency",
		},
		{
			LastWriteWins, "all nodes agree in the end on one of the writes; others may be lost",
			"last-write-wins convergence",
		},
	}, isolationClaims()...)
}

// ParseConsistencyModel returns the model with the given name. It also accepts Elle's spellings,
// such as ":serializable" and "PL-3", and ignores case. The parts of a name such as
// "quorum+siblings" may come in any order, and with a comma between them.
func ParseConsistencyModel(s string) (ConsistencyModel, error) {
	name := strings.ToLower(strings.TrimPrefix(s, ":"))
	parts := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune("+, ", r) })
	if i := slices.Index(parts, string(Quorum)); i >= 0 && len(parts) == 2 {
		name = strings.TrimSuffix(parts[i]+"+"+parts[1-i], "+"+string(EventuallyOne))
	}

	var known []string
	for _, c := range Claims() {
		if string(c.Promise) == name || c.Promise == elleAliases[name] {
			return c.Promise, nil
		}
		known = append(known, string(c.Promise))
	}

	problem := "unknown consistency model"
	if slices.Contains(unsupportedElleModels, name) {
		problem = "cartwheel cannot check Elle's consistency model"
	}
	return "", fmt.Errorf("%s %q: choose one of %s", problem, s, strings.Join(known, ", "))
}

// Describe names the consistency model in a sentence: "linearizability for registers". things is
// what clients read and write.
func (p ConsistencyModel) Describe(things string) string {
	for _, c := range Claims() {
		if c.Promise == p {
			return c.name + " for " + things
		}
	}
	return string(p) + " " + things
}
