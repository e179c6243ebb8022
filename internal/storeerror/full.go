package storeerror

import "regexp"

var fullPattern = regexp.MustCompile(`(?i)no space|space exceeded|quota|maxmemory|out of memory|` +
	`insufficient (storage|resources)|(disk|storage|table|database) ?(is )?full`)

// IsOutOfSpace reports whether an error says that the store has no room for more data.
func IsOutOfSpace(text string) bool { return fullPattern.MatchString(text) }
