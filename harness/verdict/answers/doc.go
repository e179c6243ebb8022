// Package answers connects violations with the store's own answers, see [harness.Answer].
//
// [Review] quotes the answers of a violation's evidence. It also checks again without trusting the
// doubtful answers. A violation that then disappears is only presumed: its finding is unknown, and
// [Doubts] asks the user what those answers mean.
//
// A guess thus chooses only between invalid and unknown. Searches compare failures by their names
// and sizes, and count the presumed ones too.
package answers
