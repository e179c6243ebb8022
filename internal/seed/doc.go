// Package seed draws the seed of a run for which the user has given none.
package seed
