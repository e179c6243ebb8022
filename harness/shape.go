package harness

import (
	"errors"
	"time"
)

// What a [Shape] can do to packets. Each constant stands for one of its fields.
const (
	ShapeDelay     = "delay"
	ShapeJitter    = "jitter"
	ShapeLoss      = "loss"
	ShapeDuplicate = "duplicate"
	ShapeReorder   = "reorder"
	ShapeCorrupt   = "corrupt"
	ShapeRate      = "rate"
	ShapeNth       = "nth"
	ShapeReset     = "reset"
)

// A Shape describes how a degraded link treats packets. The zero Shape changes nothing.
// Probabilities are from 0 to 1 and apply to each packet independently.
type Shape struct {
	Delay time.Duration `json:"delay,omitempty"` // added to the time that each packet takes
	// a random extra delay of up to this, different for each packet
	Jitter    time.Duration `json:"jitter,omitempty"`
	Loss      float64       `json:"loss,omitempty"`      // chance that a packet is lost
	Duplicate float64       `json:"duplicate,omitempty"` // chance that a packet arrives twice
	// chance that later packets overtake a packet
	Reorder float64 `json:"reorder,omitempty"`
	// chance that a packet arrives with a flipped bit
	Corrupt float64 `json:"corrupt,omitempty"`
	Rate    int64   `json:"rate,omitempty"` // bytes a second at most; 0: no limit
	Nth     int     `json:"nth,omitempty"`  // every Nth packet is lost
	// established TCP connections are reset at once, and again at this interval
	Reset time.Duration `json:"reset,omitempty"`
}

// effects returns an entry for each possible effect on packets.
func (s Shape) effects() possibleEffects {
	return possibleEffects{
		{ShapeDelay, s.Delay != 0, checkNonNegative(ShapeDelay, s.Delay)},
		{ShapeJitter, s.Jitter != 0, checkNonNegative(ShapeJitter, s.Jitter)},
		{ShapeLoss, s.Loss != 0, checkProbability(ShapeLoss, s.Loss)},
		{ShapeDuplicate, s.Duplicate != 0, checkProbability(ShapeDuplicate, s.Duplicate)},
		{ShapeReorder, s.Reorder != 0, checkProbability(ShapeReorder, s.Reorder)},
		{ShapeCorrupt, s.Corrupt != 0, checkProbability(ShapeCorrupt, s.Corrupt)},
		{ShapeRate, s.Rate != 0, checkNonNegative(ShapeRate, s.Rate)},
		{ShapeNth, s.Nth != 0, checkNonNegative(ShapeNth, s.Nth)},
		{ShapeReset, s.Reset != 0, checkNonNegative(ShapeReset, s.Reset)},
	}
}

// ShapeNames lists all Shape constants.
func ShapeNames() []string { return Shape{}.effects().effectNames(true) }

// Does lists the shape's effects, as Shape constants.
func (s Shape) Does() []string { return s.effects().effectNames(false) }

// Valid returns an error that lists the shape's problems, or nil. A shape without an effect is
// invalid.
func (s Shape) Valid() error {
	errs := s.effects().validationErrors()
	if s == (Shape{}) {
		errs = append(errs, errors.New("a shape that does nothing"))
	}
	return errors.Join(errs...)
}
