package rules

import (
	"errors"
	"regexp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/internal/storeerror"
)

// A Cause is the part of the set-up that has broken a rule.
type Cause string

// The causes of broken rules.
const (
	CauseClient         Cause = "the client"
	CauseCluster        Cause = "the cluster's set-up"
	CauseStore          Cause = "the store"
	CauseClientOrStore  Cause = "the client or the store"
	CauseClusterOrStore Cause = "the cluster's set-up or the store"

	CauseDescriptionOrStore Cause = "the target file or the store"
)

// A blamedError is a broken rule whose cause the check has found out.
type blamedError struct {
	error
	cause Cause
}

func (e blamedError) Unwrap() error { return e.error }

// causeOf returns the cause of an error that a rule's check has returned.
func causeOf(r rule, err error) Cause {
	if blamed, ok := errors.AsType[blamedError](err); ok {
		return blamed.cause
	}
	if broken, ok := errors.AsType[*bridge.ProtocolError](err); ok && broken.Rule != "" || isStoreIndependent(r) {
		return CauseClient
	}
	return CauseClientOrStore
}

// causeOfFailedOp returns why an operation has failed although there is no fault.
func causeOfFailedOp(err error) Cause {
	switch {
	case storeerror.IsMismatch(err):
		return CauseClient
	case storeerror.IsLackOfPeers(err.Error()):
		return CauseClusterOrStore
	}
	return CauseClientOrStore
}

var digits = regexp.MustCompile(`\d+`)

// explains reports whether an earlier broken rule has the same cause as the result of rule r.
func explains(earlier Result, r rule, res Result) bool {
	readsBack := slices.Contains(r.requiredFunctions, harness.Get) && slices.Contains(r.requiredFunctions, harness.Put)
	hasSameCause := res.Cause == earlier.Cause || res.Cause == CauseDescriptionOrStore
	return earlier.Rule == putRule && readsBack && hasSameCause ||
		digits.ReplaceAllString(earlier.Problem, "") == digits.ReplaceAllString(res.Problem, "")
}
