package store

// A Durability selects which nodes must fsync a write before it is acknowledged (Dynamo paper,
// section 6.1). The other nodes flush it soon after: within 100 ms by default.
type Durability uint8

// Durabilities of a write. A DW of 1 turns DurabilityNone into DurabilityOne. A higher DW turns
// both into DurabilityAll.
const (
	// the bucket's durability, else the node's, which is DurabilityAll by default
	DurabilityDefault Durability = iota
	// DurabilityAll: every node syncs the write to disk before it acknowledges it.
	DurabilityAll
	// DurabilityOne: only the coordinator syncs first. The others acknowledge from memory. The
	// write is lost only if the coordinator's disk is lost and all others lose power before their
	// next flush.
	DurabilityOne
	// DurabilityNone: all nodes acknowledge from memory, like the paper's object buffer. Nodes
	// refuse it unless their object buffer is switched on. It is meant for experiments.
	DurabilityNone
)

// String returns "default", "all", "one" or "none".
func (d Durability) String() string {
	return [...]string{"default", "all", "one", "none"}[d]
}

// ParseDurability parses "all", "one" or "none". The empty string is the default.
func ParseDurability(s string) (Durability, error) {
	return parseOptionalEnum(s, DurabilityAll, DurabilityOne, DurabilityNone)
}
