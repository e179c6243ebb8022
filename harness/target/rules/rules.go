package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/history/txn"
	"cartwheel/harness/verdict/failure"
)

// A Result says whether a client follows a rule.
type Result struct {
	// what a client should do, for example "greets before it connects to the store"
	Rule    string
	OK      bool   // the client follows the rule
	Skipped bool   // the rule could not be checked; Problem says why
	Problem string // what the client did instead
	Remedy  string // how to correct it
	Cause   Cause  // of a broken rule
	// Unless the rule was kept: its last requests (">") and answers ("<"), one on each line.
	Transcript string
	// If the store may have caused the Problem: its name for a list of known failures.
	Failure string
	// If the Failure is known: the reason that the list gives. OK is then set.
	Accepted string
	// Repeats is set if the rule is broken for the same reason as an earlier one.
	Repeats bool
}

// Claims are what a store does by design, as in its target file. Without them it would count as
// the client's mistake.
type Claims struct {
	Listings       harness.Listings
	TTLGranularity time.Duration
	// DiscardsSiblings is set if the store has contexts, but keeps only one of two concurrent puts.
	DiscardsSiblings bool
	// Settle is how long a write may take to reach the other nodes; default: a few seconds.
	Settle time.Duration
	// Cluster knows the addresses that the nodes have among themselves, for owners; optional.
	Cluster harness.Cluster
	// Known lists the store's accepted failures. Those that need no fault break no rule; optional.
	Known *failure.Known
	// BuiltIn is checked in place of a client program; optional.
	BuiltIn *BuiltIn
}

// ErrNoStore means that nothing listens at the node's address.
var ErrNoStore = errors.New("nothing listens there")

// timeLimits has the time limits of the checks.
type timeLimits struct {
	answer       time.Duration // for an operation on a healthy store
	writeVisible time.Duration // until a get shows what was written
	// for an operation whose response is withheld; longer than the timeout of a run
	withheldResponse time.Duration
	manyOperations   time.Duration // for checkManyOperations
}

var defaultLimits = timeLimits{
	answer: 5 * time.Second, writeVisible: 3 * time.Second, withheldResponse: 6 * time.Second,
	manyOperations: 5 * time.Second,
}

// A rule is checked on a live node.
type rule struct {
	name              string
	requiredFunctions []string // functions that the client must support
	check             func(context.Context, *clientTester) error
}

// withheldResponseRule names the rule whose check mostly waits, and so runs in parallel with the
// others.
const withheldResponseRule = "answers info if a write's response is late"

// putRule names the rule on which all rules with a put and a get depend.
const putRule = "returns the value that was put"

// allRules returns the rules in the order of their checks. Simple rules come first, because others
// rely on them.
func allRules() []rule {
	get, put, cas, add, list := harness.Get, harness.Put, harness.CAS, harness.Add, harness.Append
	return []rule{
		{bridge.RuleExitsAtEOF, nil, checkExit},
		{"returns no value for a missing key", []string{get}, checkMissingKey},
		{putRule, []string{get, put}, checkPut},
		{"overwrites a value with a put", []string{get, put}, checkOverwrite},
		{"removes a key with a delete", []string{get, put, harness.Delete}, checkDelete},
		{"applies a cas if the value matches", []string{get, put, cas}, checkCASMatch},
		{"answers fail without an error if a cas does not match", []string{get, put, cas}, checkCASMismatch},
		{"answers fail to a cas of a missing key", []string{get, cas}, checkCASOfMissingKey},
		{"returns the elements of an add as items", []string{get, add}, newCollectionCheck(add)},
		{"returns the elements of an append as items", []string{get, list}, newCollectionCheck(list)},
		{"preserves special characters in values", []string{get, put}, checkSpecialValues},
		{"preserves special characters in keys", []string{get, put}, checkSpecialKeys},
		{"handles many operations in a row", []string{get}, checkManyOperations},
		{"returns what another client wrote", []string{get, put}, checkTwoClients},
		{"does not answer ok without a connection", nil, checkConnectionRefused},
		{"answers info if a write's response is lost", nil, checkLostResponse},
		{withheldResponseRule, []string{put}, checkWithheldResponse},
	}
}

// Try checks all rules for a store with these claims, and calls report with each result. It returns
// an error if it cannot continue: [ErrNoStore] if nothing listens at the node's address, or the
// error of the context.
func (c Claims) Try(ctx context.Context, o bridge.Options, h bridge.Hello, report func(Result)) error {
	return newClientTester(o, h, c, defaultLimits).checkRules(ctx, allRules(), report)
}

func (t *clientTester) checkRules(ctx context.Context, all []rule, report func(Result)) error {
	h := t.hello
	if t.claims.BuiltIn != nil {
		t.abilities = t.claims.BuiltIn.Abilities
	} else if !t.checkGreeting(ctx, report) {
		return ctx.Err()
	}

	conn, err := (&net.Dialer{Timeout: t.limits.answer}).DialContext(ctx, "tcp", h.Address)
	if err != nil {
		return fmt.Errorf("%w: node %s, %s: %w", ErrNoStore, h.Node, h.Address, err)
	}
	_ = conn.Close() // nothing was sent
	defer t.deleteKeys(ctx)

	all = slices.Concat(all, slices.DeleteFunc(optionalRules(), func(r rule) bool {
		return len(t.missingFunctions(r)) > 0
	}))
	if len(h.Nodes) > 1 {
		all = append(all, rule{clusterRule, []string{harness.Get, harness.Put}, checkCluster})
	}
	if t.abilities.Contexts && !t.claims.DiscardsSiblings {
		all = append(all, rule{unseenValueRule, []string{harness.Get, harness.Put}, checkPutKeepsUnseenValue})
	}
	if t.isDescribed() {
		all = t.withDescriptionRules(all)
	}
	if t.abilities.Decrements {
		all = append(all, rule{decrementRule, []string{harness.Get, harness.Add}, checkNegativeCounter})
	}
	if t.supports(txn.Txn) {
		all = slices.Concat(all, txnRules())
	}

	all = t.applicableRules(all)
	for i, r := range all {
		if r.name == withheldResponseRule && len(t.missingFunctions(r)) == 0 {
			all[i].check = t.startInBackground(ctx, r.check)
		}
	}

	var broken []Result
	for _, r := range all {
		if ctx.Err() != nil {
			break
		}

		res := Result{Rule: r.name, OK: true}
		if lacks := t.missingFunctions(r); len(lacks) > 0 {
			res = Result{
				Rule:    r.name,
				Skipped: true,
				Problem: "this rule does not apply, because the client does not list " +
					strings.Join(lacks, " and ") + ` in "can"`,
			}
		} else if err := r.check(ctx, t); err != nil {
			res = resultFromError(r, err)
		}

		if t.knownFailure != nil && (res.OK || res.Skipped) {
			res = *t.knownFailure
			res.Rule = r.name
		}

		t.knownFailure = nil
		if text := t.transcript.drain(); !res.OK {
			res.Transcript = text
		}
		if !res.OK && !res.Skipped {
			res.Repeats = slices.ContainsFunc(broken, func(earlier Result) bool { return explains(earlier, r, res) })
			broken = append(broken, res)
		}
		if ctx.Err() == nil {
			report(res)
		}
	}
	return ctx.Err()
}

// missingFunctions returns the functions that a rule needs and the client does not support.
func (t *clientTester) missingFunctions(r rule) []string {
	return slices.DeleteFunc(slices.Clone(r.requiredFunctions), t.supports)
}

// resultFromError converts the error of a check into a result.
func resultFromError(r rule, err error) Result {
	broken, isProtocolError := errors.AsType[*bridge.ProtocolError](err)
	s, isSkipError := errors.AsType[skipError](err)
	switch {
	case isSkipError:
		return Result{Rule: r.name, Skipped: true, Problem: string(s)}
	case isProtocolError:
		d, _ := errors.AsType[storeDeviation](err)
		return Result{
			Failure: d.knownFailureName,
			Rule:    cmp.Or(broken.Rule, r.name),
			Cause:   causeOf(r, err),
			Problem: broken.Problem,
			Remedy:  broken.Remedy,
		}
	}
	return Result{
		Rule: r.name, Cause: causeOf(r, err), Problem: err.Error(), Remedy: "look for the cause in the store's log",
	}
}

// checkGreeting checks the rules about starting and greeting. They need no store, so the client
// gets an address where nothing listens.
func (t *clientTester) checkGreeting(ctx context.Context, report func(Result)) bool {
	err := t.options.Check()
	var broken *bridge.ProtocolError
	if err == nil {
		nowhere, greetErr := closedLoopbackAddress()
		if err = greetErr; err == nil {
			t.abilities, err = t.options.ReadAbilities(ctx, t.helloWithAddress(nowhere))
		}
	}
	if ctx.Err() != nil {
		return false
	}

	first, at := []string{
		bridge.RuleStarts, bridge.RuleGreetsFirst, bridge.RuleProtocolVersion,
		bridge.RuleKnownFunctions,
	}, bridge.RuleGreetsFirst
	if errors.As(err, &broken) && slices.Contains(first, broken.Rule) {
		at = broken.Rule
	}

	for _, name := range first {
		if err != nil && name == at {
			report(resultFromError(rule{name: name}, err))
			return false
		}
		report(Result{Rule: name, OK: true})
	}
	return true
}

// closedLoopbackAddress returns a loopback address where nothing listens.
func closedLoopbackAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("find a closed port: %w", err)
	}
	return l.Addr().String(), l.Close()
}
