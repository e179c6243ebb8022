package scenario

import (
	"cmp"

	"cartwheel/harness"
	"cartwheel/harness/reference"
)

// A keyUsage is the most that a key can hold, which it does if no write has superseded another.
type keyUsage struct{ siblings, bytes int }

// applyLimits marks a write that the reference store may refuse because of its limits, so that no
// checker requires it to succeed. That follows from the script's requests, and not from the answer,
// so a store that wrongly claims to be full is still caught.
func (s *Session) applyLimits(op harness.Op) harness.Op {
	p := s.driver.Plan()
	if p.ThirdParty() {
		return op
	}
	if len(op.Key) > reference.KeyBytesMax { // the final reads would fail too
		s.Refusef("a key of the reference store has at most %d bytes, not %d", reference.KeyBytesMax, len(op.Key))
	}
	if !op.Changes() {
		return op
	}

	size := max(len(op.Value), p.Terms.Traffic.ValueBytes)
	if size > reference.ValueBytesMax || s.mayOverfill(op.Key, size) {
		request := *cmp.Or(op.Request, &harness.Request{Read: p.Read, Write: p.Write})
		request.MayBeFull = true
		op.Request = &request
	}
	return op
}

// refuseOversizedValue ends a script that would wait for the store to accept a value that it never
// does. Each attempt would add the value to the history.
func (s *Session) refuseOversizedValue(value string) {
	if len(value) >= reference.ValueBytesMax && !s.driver.Plan().ThirdParty() {
		s.Refusef("a value of the reference store, with its number, has at most %d bytes: "+
			"use TryPut to test the refusal", reference.ValueBytesMax)
	}
}

// mayOverfill counts a write, and reports whether its key may have no room for it.
func (s *Session) mayOverfill(key string, bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	usage := keyUsage{s.usage[key].siblings + 1, s.usage[key].bytes + bytes}
	s.usage[key] = usage
	return usage.siblings > reference.SiblingsMax || usage.bytes > reference.ObjectBytesMax
}
