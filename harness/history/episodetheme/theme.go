package episodetheme

// Themes of episodes.
const (
	Keys    = "keys"    // gets, puts, deletes and listings
	Time    = "time"    // like Keys, with expiry or last-write-wins by node clocks
	Values  = "values"  // carts, sets, counters and registers
	Options = "options" // options of requests, buckets and nodes
)

// All lists the themes of episodes.
func All() []string { return []string{Keys, Time, Values, Options} }
