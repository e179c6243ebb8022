package harness

// Promise is the earlier name of [ConsistencyModel].
//
// Deprecated: use ConsistencyModel.
type Promise = ConsistencyModel

// ParsePromise is the earlier name of [ParseConsistencyModel].
//
// Deprecated: use ParseConsistencyModel.
func ParsePromise(s string) (ConsistencyModel, error) {
	return ParseConsistencyModel(s)
}

// Acquainted is the earlier name of [TargetAware].
//
// Deprecated: use TargetAware.
type Acquainted = TargetAware

// Briefed is the earlier name of [PlanAware].
//
// Deprecated: use PlanAware.
type Briefed = PlanAware

// Pace is the earlier name of [TimeLimits].
//
// Deprecated: use TimeLimits.
type Pace = TimeLimits
