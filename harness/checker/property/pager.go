package property

import (
	"slices"

	"cartwheel/harness"
)

// PageLimits are the page sizes that listings ask for. Most are small, so that a listing has
// several pages.
var PageLimits = []int{1, 2, 3, 5, 7, 10, 100}

// finalPageLimit returns the limit of the i-th final listing. Each prefix is listed through every
// node, so after the first few listings only every fourth has small pages.
func finalPageLimit(i int) int {
	if i >= 2*len(PageLimits) && i%4 != 0 {
		return slices.Max(PageLimits)
	}
	return PageLimits[i%len(PageLimits)]
}

// Limits of a [Pager].
const (
	// Some stores count the keys that they examined towards the limit, so other data in the store
	// makes most pages empty. After emptyPagesBeforeGrowth empty pages in a row the limit grows, up
	// to pageLimitMax.
	emptyPagesBeforeGrowth = 3
	pageLimitMax           = 1000
	pagesMax               = 2000

	keysMax         = 200 // no prefix has that many keys, even if some are listed twice
	stalledPagesMax = 200 // pages in a row with neither a key nor a new token
)

// A Pager follows the pages of one listing. It gives up on a listing that seems endless. A repeated
// continuation token alone does not show that a listing is endless, because the token may name a
// cursor on the server.
type Pager struct {
	Page harness.Page // the next page to ask for

	pages, keys int
	empty, idle int // consecutive pages without a key; without a key or a new token
}

// Advance takes the completion of a scan, and reports whether to ask for another page.
func (p *Pager) Advance(done harness.Op) bool {
	page := done.Listing
	if done.Kind != harness.OK || page == nil {
		return false
	}

	p.pages++
	p.keys += len(page.Keys)
	p.empty++
	p.idle++

	if len(page.Keys) > 0 {
		p.empty = 0
	}
	if len(page.Keys) > 0 || page.Next != p.Page.After {
		p.idle = 0
	}
	if p.empty >= emptyPagesBeforeGrowth {
		p.Page.Limit = min(10*p.Page.Limit, pageLimitMax)
	}

	p.Page.After = page.Next
	return page.Next != "" && !p.IsStuck() && p.pages < pagesMax
}

// IsStuck reports whether the listing has stopped advancing.
func (p *Pager) IsStuck() bool { return p.keys >= keysMax || p.idle >= stalledPagesMax }
