package harness

import (
	"fmt"
)

// possibleEffects lists the possible effects of a fault, with the state of each parameter.
type possibleEffects []struct {
	name   string
	active bool  // the fault has this effect
	err    error // why its parameter is invalid, or nil
}

// effectNames lists the effects that the fault has, or every possible effect if all is set.
func (e possibleEffects) effectNames(all bool) (names []string) {
	for _, x := range e {
		if x.active || all {
			names = append(names, x.name)
		}
	}
	return names
}

func (e possibleEffects) validationErrors() (errs []error) {
	for _, x := range e {
		errs = append(errs, x.err)
	}
	return errs
}

func checkProbability(name string, p float64) error {
	if p >= 0 && p <= 1 { // false for NaN
		return nil
	}
	return fmt.Errorf("%s %v: a chance is from 0 to 1", name, p)
}

func checkNonNegative[N ~int | ~int64](name string, n N) error {
	if n >= 0 {
		return nil
	}
	return fmt.Errorf("%s %v: must not be negative", name, n)
}
