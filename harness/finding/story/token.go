package story

import "regexp"

// readableToken matches a number, or a short text with counters such as {"n1":2} or n1=2.
var readableToken = regexp.MustCompile(`^("?\d{1,20}"?|[ -~]{0,150}[:=,\[] ?"?\d[ -~]{0,150})$`)

// Token returns a context as text if a person can read it, and otherwise "".
func Token(token []byte) string { return string(readableToken.Find(token)) }
