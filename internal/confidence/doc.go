// Package confidence estimates a rate from a sample.
package confidence
