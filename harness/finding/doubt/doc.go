// Package doubt has the kinds of reasons for an unknown verdict, see [harness.Doubt].
//
// Whoever notices a doubt gives it a kind. One table has the class and the advice of each kind, and
// all decisions use these. The text of a doubt may quote a store, and is only ever shown.
package doubt
