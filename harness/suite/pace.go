package suite

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"cartwheel/harness/target"
	"cartwheel/nemesis/schedule"
)

// thirdPartyPace has the defaults for third-party stores. Some start slowly: their nodes join one
// after the other, and then move data. Our own store has the defaults of package runner.
var thirdPartyPace = target.Pace{
	Startup: 5 * time.Minute, Timeout: 3 * time.Second, Settle: 30 * time.Second,
}

// A timeFlag is a field of a pace, with the flag that sets it.
type timeFlag struct {
	flag  string
	value *time.Duration
}

func timeFlags(p *target.Pace) []timeFlag {
	return []timeFlag{
		{"--startup", &p.Startup},
		{"--timeout", &p.Timeout},
		{"--notice", &p.Notice},
		{"--settle", &p.Settle},
	}
}

// paceOf returns the times of a run: those of the flags, else the store's, else the defaults.
func paceOf(s target.Store, settings map[string]string, flags target.Pace) (target.Pace, error) {
	var own, usual target.Pace
	if s.Copies == 0 {
		usual = thirdPartyPace
	}
	if s.Pace != nil && settings != nil {
		var err error
		if own, err = s.Pace(settings); err != nil {
			return flags, fmt.Errorf("%w: %s: %w", ErrKnobs, s.Name, err)
		}
	}
	return target.Pace{
		Startup: cmp.Or(flags.Startup, own.Startup, usual.Startup),
		Timeout: cmp.Or(flags.Timeout, own.Timeout, usual.Timeout),
		Notice:  cmp.Or(flags.Notice, own.Notice, usual.Notice),
		Settle:  cmp.Or(flags.Settle, own.Settle, usual.Settle),
	}, nil
}

// overrides returns the flags that turn the usual times into those of a stored run.
func overrides(stored, usual target.Pace) target.Pace {
	for i, f := range timeFlags(&stored) {
		if *f.value == *timeFlags(&usual)[i].value {
			*f.value = 0
		}
	}
	return stored
}

// faultMore is how much longer a run must be than the store takes to notice a fault.
const faultMore = 15 * time.Second

// noticeShort is the length of the shortest fault by default. A store that is faster notices all.
const noticeShort = 3 * time.Second

// loadTime returns the length of a load with faults that the store notices. If the user has chosen
// none and the default is too short for one such fault, there is room for two. A time that is
// too short is refused if the user has also chosen the notice time, and else raised.
func loadTime(k Knobs, chosen bool, store string, notice time.Duration) (time.Duration, error) {
	least := notice + faultMore
	switch {
	case notice < noticeShort || k.Time >= least || k.Schedule != "" || k.Nemesis == "none":
		return k.Time, nil
	case !chosen:
		return 2 * least, nil
	case !k.byFile() && k.Pace.Notice == 0 && !strings.Contains(k.Settings, "notice="):
		return least, nil
	}
	return k.Time, fmt.Errorf("%w: time %v: %s notices a fault after up to %v, so a run takes %v "+
		"at least: raise or omit --time, or lower --notice", ErrKnobs, k.Time, store, notice, least)
}

// rhythm is that of a run's faults. Each goes on for some seconds after the store has noticed it.
func rhythm(gaps string, p target.Pace) schedule.Timing {
	t := schedule.Timing{Gaps: gaps}
	if p.Notice >= noticeShort {
		t.FaultMin, t.FaultMax = p.Notice+3*time.Second, p.Notice+6*time.Second
	}
	return t
}
