package harness

import (
	"fmt"
)

// effects are what a fault may do.
type effects []struct {
	name  string
	does  bool  // the fault does it
	wrong error // why it cannot
}

// names lists the effects that the fault has, or all there are.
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

func chance(name string, p float64) error {
	if p >= 0 && p <= 1 { // no NaN is
		return nil
	}
	return fmt.Errorf("%s %v: a chance is from 0 to 1", name, p)
}

func positive[N ~int | ~int64](name string, n N) error {
	if n >= 0 {
		return nil
	}
	return fmt.Errorf("%s %v: must not be negative", name, n)
}
