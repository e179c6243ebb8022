package harness

import (
	"fmt"
)

// effects lists the possible effects of a fault, with the state of each parameter.
type effects []struct {
	name  string
	does  bool  // the fault has this effect
	wrong error // why its parameter is invalid, or nil
}

// names lists the effects that the fault has, or every possible effect if all is set.
func (e effects) names(all bool) (names []string) {
	for _, x := range e {
		if x.does || all {
			names = append(names, x.name)
		}
	}
	return names
}

func (e effects) wrong() (errs []error) {
	for _, x := range e {
		errs = append(errs, x.wrong)
	}
	return errs
}

func probability(name string, p float64) error {
	if p >= 0 && p <= 1 { // false for NaN
		return nil
	}
	return fmt.Errorf("%s %v: a chance is from 0 to 1", name, p)
}

func nonNegative[N ~int | ~int64](name string, n N) error {
	if n >= 0 {
		return nil
	}
	return fmt.Errorf("%s %v: must not be negative", name, n)
}
