package result

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/legacy"
)

// upgrade is called for a part that has been read, and may be that of an earlier release.
func (p *Part) upgrade() {
	p.BaselineUnusable = p.BaselineUnusable || legacy.IsUnusableBaseline(p.Problem)
	p.Tally.Claims = slices.DeleteFunc(p.Tally.Claims, func(c ClaimRow) bool {
		return c.Held+c.Violated+c.Missed == 0 && legacy.IsClaimWithoutResult(c.Why)
	})
}

// upgrade is like [Part.upgrade].
func (e *Entry) upgrade() {
	e.BaselineUnusable = e.BaselineUnusable || legacy.IsUnusableBaseline(e.Problem)
	if f := e.Summary; f != nil {
		f.Claims = slices.DeleteFunc(f.Claims, func(c harness.ClaimResult) bool {
			return legacy.IsClaimWithoutResult(c.Detail)
		})
	}
}
