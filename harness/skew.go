package harness

import (
	"errors"
	"fmt"
	"time"
)

// A Skew describes the error of a clock. The zero Skew is a correct clock.
type Skew struct {
	Offset time.Duration `json:"offset,omitempty"` // ahead by this much, or behind if negative
	// extra seconds that the clock gains each second; -1: it stands still
	Drift float64 `json:"drift,omitempty"`
	// Strobe makes the clock alternate between skewed and correct at this interval. 0: the clock is
	// always skewed.
	Strobe time.Duration `json:"strobe,omitempty"`
}

// At returns how far the clock is ahead after the skew has been active for this long.
func (s Skew) At(since time.Duration) time.Duration {
	if s.Strobe > 0 && since/s.Strobe%2 == 1 {
		return 0
	}
	return s.Offset + time.Duration(s.Drift*float64(since))
}

// Valid returns an error that lists the skew's problems, or nil. A skew without an effect is
// invalid, and so is a clock that runs backwards. To set a clock back, use a jump.
func (s Skew) Valid() error {
	errs := []error{checkNonNegative("strobe", s.Strobe)}
	if !(s.Drift >= -1 && s.Drift <= 1000) {
		errs = append(errs, fmt.Errorf("drift %v: must be from -1 to 1000", s.Drift))
	}
	if s.Offset == 0 && s.Drift == 0 {
		errs = append(errs, errors.New("a skew that changes nothing"))
	}
	return errors.Join(errs...)
}
