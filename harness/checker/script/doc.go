// Package script records in a history how the script of a scenario has ended, and checks that
// record. A failed expectation is thus part of the verdict, also when a stored run is checked again.
package script
