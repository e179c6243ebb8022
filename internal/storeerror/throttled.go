package storeerror

import "regexp"

var throttledPattern = regexp.MustCompile(`(?i)\b429\b|too many requests|rate.?limit|throttl|slow.?down|` +
	`resource.?exhausted|retry-after|overloaded|\bbusy\b`)

// IsThrottled reports whether an error says that a node gets more requests than it takes.
func IsThrottled(text string) bool { return throttledPattern.MatchString(text) }
