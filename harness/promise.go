package harness

import (
	"fmt"
	"slices"
	"strings"
)

// A Promise is the consistency model that a store claims. It decides which checkers a run uses.
type Promise string

// Consistency models.
const (
	Linearizable  Promise = "linearizable"
	SessionOrder  Promise = "session"
	SiblingsKept  Promise = "siblings"
	EventuallyOne Promise = "eventual"
	LastWriteWins Promise = "lww"
)

// A Claim describes a consistency model.
type Claim struct {
	Promise Promise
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

// ParsePromise returns the consistency model with the given name. It also accepts Elle's spellings,
// such as ":serializable" and "PL-3", and ignores case.
func ParsePromise(s string) (Promise, error) {
	name := strings.ToLower(strings.TrimPrefix(s, ":"))
	var known []string
	for _, c := range Claims() {
		if string(c.Promise) == name || c.Promise == elleAliases[name] {
			return c.Promise, nil
		}
		known = append(known, string(c.Promise))
	}
	problem := "unknown consistency model"
	if slices.Contains(elleOnly, name) {
		problem = "cartwheel cannot check Elle's consistency model"
	}
	return "", fmt.Errorf("%s %q: choose one of %s", problem, s, strings.Join(known, ", "))
}

// Says names the consistency model in a sentence: "linearizability for registers". things is what
// clients read and write.
func (p Promise) Says(things string) string {
	for _, c := range Claims() {
		if c.Promise == p {
			return c.name + " for " + things
		}
	}
	return string(p) + " " + things
}
