package clock

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"
)

// A Skew describes how a clock deviates from its base. The zero Skew is no deviation.
type Skew struct {
	Offset time.Duration // ahead by this much; negative: behind
	Drift  float64       // seconds gained per second; -1: the clock stands still
	// alternates between skewed and correct, each for this long; 0: always skewed
	Strobe time.Duration
	Since  time.Time // start of the skew, in the time of the base
}

// At returns by how much the clock is ahead when its base shows the given time.
func (s Skew) At(base time.Time) time.Duration {
	since := base.Sub(s.Since)
	if s.Strobe > 0 && since/s.Strobe%2 == 1 {
		return 0
	}
	return s.Offset + time.Duration(s.Drift*float64(since))
}

// String returns the skew in the format of [ParseSkew].
func (s Skew) String() string {
	return fmt.Sprintf("offset=%s drift=%g strobe=%s since=%d", s.Offset, s.Drift, s.Strobe, s.Since.UnixNano())
}

// ParseSkew parses "offset=1m0s drift=0.5 strobe=2s since=1763863200000000000". since is in Unix
// nanoseconds. Fields that are left out are zero.
func ParseSkew(text string) (Skew, error) {
	var s Skew
	var errs []error
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		var err error
		switch name {
		case "offset":
			s.Offset, err = time.ParseDuration(value)
		case "drift":
			s.Drift, err = strconv.ParseFloat(value, 64)
		case "strobe":
			s.Strobe, err = time.ParseDuration(value)
		case "since":
			var nanos int64
			nanos, err = strconv.ParseInt(value, 10, 64)
			s.Since = time.Unix(0, nanos)
		default:
			err = errors.New("want offset, drift, strobe or since")
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("skew %q: %w", word, err))
		}
	}
	return s, errors.Join(errs...)
}

// A Followed clock has the skew that a file describes, and no skew while the file does not exist.
// It is meant for experiments: each call of Now reads the file.
type Followed struct {
	Base Clock
	File string
}

// Now returns the base's time plus the skew in the file. If the file cannot be read or parsed
// there is no skew, and [Followed.Check] returns the error.
func (f *Followed) Now() time.Time {
	now := f.Base.Now()
	s, err := f.readSkew()
	if err != nil || s == (Skew{}) {
		return now
	}
	return now.Add(s.At(now))
}

// Check reports errors in the file. It is no error if the file does not exist.
func (f *Followed) Check() error {
	_, err := f.readSkew()
	return err
}

func (f *Followed) readSkew() (Skew, error) {
	text, err := os.ReadFile(f.File)
	if errors.Is(err, fs.ErrNotExist) {
		return Skew{}, nil
	}
	if err != nil {
		return Skew{}, fmt.Errorf("clock: %w", err)
	}
	s, err := ParseSkew(string(text))
	if err != nil {
		return Skew{}, fmt.Errorf("clock: %s: %w", f.File, err)
	}
	return s, nil
}
