package property

import (
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/field"
)

// A Requirement says what a run needs to check a claim beyond the consistency model.
type Requirement struct {
	Claim     string
	Workload  string   // the only one that checks the claim; empty: every workload does
	Functions []string // of the client
	// AnyFunction says that one of the functions is enough.
	AnyFunction bool
	// IsStated reports whether a store makes the claim.
	IsStated func(harness.Terms) bool
}

// The requirements of each claim.
var (
	ListingsRequirement = Requirement{
		Claim: ListingsClaim, Workload: "scan", Functions: []string{harness.Scan},
		IsStated: func(t harness.Terms) bool { return t.Listings != harness.Listings{} },
	}
	ExpiryRequirement = Requirement{
		Claim: "ttl-granularity", Workload: "ttl", Functions: []string{harness.PutTTL},
		IsStated: func(t harness.Terms) bool {
			isDefault := t.Has(harness.PutTTL) && t.TTLGranularity == time.Second
			return t.TTLGranularity != 0 && !isDefault
		},
	}
	FieldMergeRequirement = Requirement{
		Claim: FieldMergeClaim, Workload: field.Workload, Functions: []string{harness.PutFields, harness.GetFields},
		IsStated: func(t harness.Terms) bool { return t.MergesFields },
	}
	AtomicConditionsRequirement = Requirement{
		Claim: AtomicConditionsClaim, Workload: "cas-register",
		Functions: []string{harness.CAS, harness.PutIfAbsent}, AnyFunction: true,
		IsStated: func(t harness.Terms) bool { return t.AtomicConditions },
	}
	ReplicationRequirement = Requirement{
		Claim: "replication", Functions: []string{harness.GetLocal},
		IsStated: func(t harness.Terms) bool {
			return t.Replication.N > 0 || t.Replication.W > 0 || t.Replication.Converges
		},
	}
	DurableReplicasRequirement = Requirement{
		Claim: "durable replicas", Functions: []string{harness.GetLocal},
		IsStated: func(t harness.Terms) bool { return t.DurableReplicas },
	}
)

// WorkloadRequirements returns the requirements of the claims that only one workload checks.
func WorkloadRequirements() []Requirement {
	return []Requirement{AtomicConditionsRequirement, FieldMergeRequirement, ListingsRequirement, ExpiryRequirement}
}

// WhyUncheckable returns which function the client lacks for a claim that the store makes, or "".
func (r Requirement) WhyUncheckable(t harness.Terms) string {
	lacking := slices.DeleteFunc(slices.Clone(r.Functions), t.Has)
	switch {
	case !r.IsStated(t), len(lacking) == 0:
	case !r.AnyFunction:
		return "the client has no " + lacking[0]
	case len(lacking) == len(r.Functions):
		return "the client has neither " + strings.Join(lacking, " nor ")
	}
	return ""
}

// WhyUnexercised returns why a run of some workloads does not check a claim that the store makes,
// or "".
func (r Requirement) WhyUnexercised(t harness.Terms, workloads []string) string {
	why := r.WhyUncheckable(t)
	if why == "" && r.IsStated(t) && r.Workload != "" && !slices.Contains(workloads, r.Workload) {
		return "only --workload " + r.Workload + " checks it"
	}
	return why
}

// HasFailedFunction reports whether every call of one of a workload's own functions has failed.
func HasFailedFunction(res harness.Result, workload string) bool {
	hasFailed := func(function string) bool { return slices.Contains(res.NeverSucceeded, function) }
	return slices.ContainsFunc(WorkloadRequirements(), func(r Requirement) bool {
		return r.Workload == workload && slices.ContainsFunc(r.Functions, hasFailed)
	})
}
