package harness

import "slices"

// Functions that all checkers understand. Op.Action holds what an operation means to its workload.
const (
	Get         = "get"
	Put         = "put"
	Delete      = "delete"
	ReplicaRead = "replica-read" // reads one node's own copy, at the end of a run
	// asks one node to check its invariants at the end of a run
	Audit = "audit"
	// reads a key of an earlier run on the same nodes, which wrote Value; Element is its seed
	EarlierRead = "earlier-read"
)

// Functions that only some stores support. The reference store implements Add and Remove in its
// client library.
const (
	// sets Value if the current value is Element; otherwise it is a Fail without an Error
	CAS    = "cas"
	Add    = "add"    // adds Element to a set
	Append = "append" // appends Element to a list
	Remove = "remove" // removes Element from a set; if it is empty, all elements that were read
)

// GetLocal is an optional function of clients of third-party stores. It is like [Get], but reads
// only the node's own copy, and repairs nothing. A node that does not replicate the key has no
// copy.
const GetLocal = "get-local"

// Further optional functions of clients of third-party stores.
const (
	// names the nodes that replicate Key, in preference order, as the client's node sees them
	Owners = "owners"
	// lists one [Page] of the keys that have a value. The operation has no Key
	Scan = "scan"
	// is how [Perform] passes a put with a TTL to a [Doer], so that no client can ignore the TTL.
	// The history has a [Put]
	PutTTL = "put-ttl"
	// read and change some [Fields] of the row Key. The history has each field as a key
	GetFields = "get-fields"
	PutFields = "put-fields"
	// sets Value if the key has no value; otherwise it is a Fail without an Error. The history has
	// a [CAS] with an empty Element and with this Action
	PutIfAbsent = "put-if-absent"
)

// A Trait is a property of a function. Traits can be combined with |.
type Trait uint

// The traits of functions.
const (
	Basic Trait = 1 << iota // clients may offer it, and its name is reserved
	// Optional functions are newer than custom ones, so a workload may use their names for its own.
	Optional
	Mutates      // it may change the store
	TakesValue   // the request has a Value
	TakesElement // the request has an Element

	replacesValue     // it supersedes a key's value unconditionally
	changesCollection // it changes a collection
	reservedFunction  // only the harness and the reference store have it
)

// builtInFunctions declares every function that is not a workload's own.
var builtInFunctions = []struct {
	name   string
	traits Trait
}{
	{Get, Basic},
	{Put, Basic | Mutates | TakesValue | replacesValue},
	{Delete, Basic | Mutates | replacesValue},
	{CAS, Basic | Mutates | TakesValue | TakesElement},
	{Add, Basic | Mutates | TakesElement | changesCollection},
	{Append, Basic | Mutates | TakesElement | changesCollection},
	{GetLocal, Optional},
	{Owners, Optional},
	{Scan, Optional},
	{PutTTL, Optional | Mutates | TakesValue},
	{GetFields, Optional},
	{PutFields, Optional | Mutates},
	{PutIfAbsent, Optional | Mutates | TakesValue},
	{Remove, reservedFunction | Mutates | TakesElement | changesCollection},
	{ReplicaRead, reservedFunction},
	{Audit, reservedFunction},
	{ModelTest, reservedFunction},
}

// Of reports whether a function has any of the traits. An unknown function has none.
func (t Trait) Of(function string) bool {
	for _, f := range builtInFunctions {
		if f.name == function {
			return f.traits&t != 0
		}
	}
	return false
}

// Functions lists the functions that have any of the traits.
func (t Trait) Functions() (names []string) {
	for _, f := range builtInFunctions {
		if f.traits&t != 0 {
			names = append(names, f.name)
		}
	}
	return names
}

// Functions lists the [Basic] functions of clients of third-party stores. A workload may add its
// own, see [Op.IsCustom].
func Functions() []string { return Basic.Functions() }

// Has reports whether clients have a function.
func (a Abilities) Has(function string) bool { return slices.Contains(a.Can, function) }

// IsWrite reports whether the operation is a put or a delete. See [Op.Changes] for all
// that may change the store.
func (o Op) IsWrite() bool { return replacesValue.Of(o.F) }

// Changes reports whether the operation may change the store.
func (o Op) Changes() bool {
	if o.IsCustom() {
		return !o.ReadOnly
	}
	return Mutates.Of(o.F)
}

// IsOfElement reports whether the operation adds its Element to a collection or removes it.
func (o Op) IsOfElement() bool { return changesCollection.Of(o.F) }

// IsCustom reports whether a client's operation has a function that its workload defines, such as
// "transfer". The harness passes Keys, Args and Result on without interpreting them. A function
// with the name of an [Optional] one is custom, unless the operation has a Page, a TTL, Fields or
// the Action [PutIfAbsent], or is the harness's own.
func (o Op) IsCustom() bool {
	return o.Process >= 0 && o.F != "" && o.Page == nil && o.TTL == 0 && o.Fields == nil &&
		o.Action != PutIfAbsent && !(Basic | reservedFunction).Of(o.F)
}

// IsSample reports whether the operation is the harness's own [GetLocal] or [Owners].
func (o Op) IsSample() bool {
	return o.Process == FinalProcess && (o.F == GetLocal || o.F == Owners)
}

// KeyOrPrefix returns the operation's key, or the prefix of a [Scan].
func (o Op) KeyOrPrefix() string {
	if o.Page != nil {
		return o.Page.Prefix
	}
	return o.Key
}
