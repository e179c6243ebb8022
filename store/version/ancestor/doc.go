// Package ancestor has moved to cartwheel/harness/lab/ancestor.
//
// Deprecated: use cartwheel/harness/lab/ancestor.
package ancestor

import (
	"cartwheel/harness/lab/ancestor"
)

type (
	Options = ancestor.Options
	Outcome = ancestor.Outcome
	Rule    = ancestor.Rule
)

const (
	Dotted  = ancestor.Dotted
	Literal = ancestor.Literal
	Raised  = ancestor.Raised
	Shared  = ancestor.Shared
)

var Rules = ancestor.Rules

// Play is ancestor.Play.
func Play(o ancestor.Options) ancestor.Outcome { return ancestor.Play(o) }
