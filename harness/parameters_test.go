package harness

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestSkewOffsetOverTime(t *testing.T) {
	for _, c := range []struct {
		name  string
		skew  Skew
		since time.Duration
		want  time.Duration
	}{
		{"ahead", Skew{Offset: time.Minute}, time.Hour, time.Minute},
		{"behind", Skew{Offset: -time.Minute}, 0, -time.Minute},
		{"drifting", Skew{Drift: 0.5}, 10 * time.Second, 5 * time.Second},
		{"frozen", Skew{Drift: -1}, 10 * time.Second, -10 * time.Second},
		{
			"strobe, wrong",
			Skew{Offset: time.Minute, Strobe: time.Second},
			4500 * time.Millisecond,
			time.Minute,
		},
		{
			"strobe, right",
			Skew{Offset: time.Minute, Strobe: time.Second},
			5500 * time.Millisecond,
			0,
		},
	} {
		if got := c.skew.At(c.since); got != c.want || c.skew.Valid() != nil {
			t.Errorf("%s: got %v, want %v; valid: %v", c.name, got, c.want, c.skew.Valid())
		}
	}
}

func TestFaultParametersListEffectsAndValidate(t *testing.T) {
	type disturbance interface{ Valid() error }
	for _, bad := range []disturbance{
		Shape{},
		Shape{Loss: 1.5},
		Shape{Delay: -1},
		Shape{Corrupt: math.NaN()},
		Shape{Rate: -1},
		Skew{},
		Skew{Strobe: 1},
		Skew{Drift: -2},
		Skew{Drift: math.NaN()},
		DiskFault{},
		DiskFault{Slow: -1},
		DiskFault{WriteErrors: 2},
	} {
		if bad.Valid() == nil {
			t.Errorf("%+v is taken for valid", bad)
		}
	}

	s := Shape{Delay: 1, Jitter: 1, Loss: 1, Duplicate: 1, Reorder: 1, Corrupt: 1, Rate: 1}
	if want := []string{
		"delay", "jitter", "loss", "duplicate", "reorder", "corrupt",
		"rate",
	}; !slices.Equal(s.Does(), want) || s.Valid() != nil {
		t.Errorf("got %v, %v; want %v, nil", s.Does(), s.Valid(), want)
	}

	f := DiskFault{Slow: 1, ReadErrors: 1, WriteErrors: 1, Full: true, ReadOnly: true}
	if want := []string{
		"slow", "read-errors", "write-errors", "full",
		"read-only",
	}; !slices.Equal(f.Does(), want) || f.Valid() != nil || !f.Fails() {
		t.Errorf("got %v, %v; want %v, nil", f.Does(), f.Valid(), want)
	}
	if (DiskFault{Slow: 1}).Fails() {
		t.Error("a slow disk is said to fail")
	}
}
