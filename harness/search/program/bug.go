package program

import (
	"fmt"
)

// A Bug is a change to the store's source. The zero value is no bug.
type Bug struct {
	Mutant  string // an id in the catalogue
	Overlay string // a file for "go build -overlay"
}

// IsSet reports whether there is a bug.
func (b Bug) IsSet() bool { return b != Bug{} }

// String returns the flag that chooses the bug.
func (b Bug) String() string {
	if b.Mutant != "" {
		return "--mutant " + b.Mutant
	}
	return "--overlay " + b.Overlay
}

// IdentifyingFlags returns the hidden flags that tell a binary which bug it was built with.
func (b Bug) IdentifyingFlags() []string {
	return []string{"--planted=" + b.Mutant, fmt.Sprint("--built=", b.Overlay != "")}
}
