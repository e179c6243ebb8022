package checker

import (
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
)

// Kinds of anomalies. Each is documented in the package of its checker.
const (
	// Anomalies of responses and their causal history.
	Phantom           = causality.Phantom
	FailedVisible     = causality.FailedVisible
	Future            = causality.Future
	DuplicateSibling  = causality.DuplicateSibling
	FalseSibling      = causality.FalseSibling
	UnequalSiblings   = causality.UnequalSiblings
	OwnWriteMissing   = causality.OwnWriteMissing
	TooManySiblings   = causality.TooManySiblings
	ForeignContext    = causality.ForeignContext
	Stale             = causality.Stale
	OwnWriteUnread    = causality.OwnWriteUnread
	ReadWentBack      = causality.ReadWentBack
	WriteOvertaken    = causality.WriteOvertaken
	ReadOvertaken     = causality.ReadOvertaken
	CausalityBroken   = causality.CausalityBroken
	IncomparableReads = causality.IncomparableReads
	Inversion         = causality.Inversion

	// Anomalies of the replicas' final state.
	Divergent      = replica.Divergent
	MissingReplica = replica.MissingReplica
	StaleReplica   = replica.StaleReplica
	CopyWentBack   = replica.CopyWentBack
	LostWrite      = replica.LostWrite
	Resurrected    = replica.Resurrected
	BuriedWrite    = replica.BuriedWrite

	// Registers.
	NotLinearizable    = register.NotLinearizable
	SiblingsInRegister = register.SiblingsInRegister
	NotTwoAtomic       = register.NotTwoAtomic

	// Sets, lists, counters and carts.
	LostElement        = datatype.LostElement
	UnexplainedElement = datatype.UnexplainedElement
	PhantomElement     = datatype.PhantomElement
	FutureElement      = datatype.FutureElement
	TwiceElement       = datatype.TwiceElement
	ReturnedElement    = datatype.ReturnedElement
	TwoOrders          = datatype.TwoOrders
	StaleSet           = datatype.StaleSet
	StaleList          = datatype.StaleList
	ImpossibleCount    = datatype.ImpossibleCount
	CountBehind        = datatype.CountBehind
	LostCount          = datatype.LostCount

	// Availability and routing of requests.
	Unavailable  = availability.Unavailable
	AckedShort   = availability.AckedShort
	Misrouted    = availability.Misrouted
	OutOfService = availability.OutOfService
	Blamed       = availability.Blamed
	Detour       = availability.Detour
	HiddenWrite  = availability.HiddenWrite
)

// Actions of puts that [Counter] understands.
const (
	Increment = datatype.Increment
	Decrement = datatype.Decrement
)
