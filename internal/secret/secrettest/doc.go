// Package secrettest generates secrets, and writes them in every syntax that package secret
// supports, for property tests.
package secrettest
