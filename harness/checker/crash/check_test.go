package crash

import (
	"maps"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

// historyOf has incidents of n1, and a fault that begins at 10 s, and is healed from 20 s to 25 s.
func historyOf(f harness.Fault, incidents ...Incident) (h []harness.Op) {
	f.ID = "f1"
	for i, at := range []time.Duration{10, 11, 20, 25} {
		h = append(h, harness.Op{
			Process: harness.NemesisProcess, Time: at * time.Second, Fault: &f,
			Action: []string{"inject", "heal"}[i/2],
			Kind:   []harness.Kind{harness.Invoke, harness.OK}[i%2],
		})
		if i%2 == 1 {
			h[i].Evidence = &harness.Evidence{Injected: 11 * time.Second}
		}
	}

	h = append(h, HistoryLines("n1", NodeObservation{Lines: 9, Processes: true}, incidents)...)
	for i := range h {
		h[i].Index = i
	}
	return h
}

func incidentAt(seconds float64, typ Type) Incident {
	in := Incident{Type: typ, At: time.Duration(seconds * float64(time.Second))}
	switch typ {
	case Exit:
		in.Status = "status 2"
	case Fatal, Sanitizer, Exception:
		in.Stack, in.Site, in.Message = "a", "store.go:20", "it broke"
	}
	return in
}

func TestFaultsExcuseOnlyTheirOwnExits(t *testing.T) {
	n1, both := []harness.NodeID{"n1"}, []harness.NodeID{"n1", "n2"}
	kill, pause := harness.Fault{Kind: "kill", Nodes: n1}, harness.Fault{Kind: "pause", Nodes: n1}
	disk := func(d harness.DiskFault) harness.Fault {
		return harness.Fault{Kind: "disk", Nodes: n1, Disk: &d}
	}
	wipe := func(tolerated bool) harness.Fault {
		f := disk(harness.DiskFault{Empty: true, Stays: true, Tolerated: tolerated})
		f.Name = harness.DiskWipe
		return f
	}
	polled, probed := incidentAt(20.5, Fatal), incidentAt(18, Exit)
	polled.Lag, probed.Probed = time.Second, true
	evicted := incidentAt(18, Exit)
	evicted.Deleted = true
	watched, custom := incidentAt(0, ChildrenWatched), incidentAt(3, Fatal)
	killed, segfault := incidentAt(10.5, Exit), incidentAt(10.5, Exit)
	custom.Custom, killed.Status, segfault.Status = true, killedStatus, "status 139"
	child := func(seconds float64, wait int) Incident {
		in := incidentAt(seconds, ChildExit)
		in.Status = ChildFailureStatus(wait, time.Minute)
		return in
	}

	type all = []Incident
	for name, c := range map[string]struct {
		fault     harness.Fault
		incidents all
		want      string // kind of anomaly, "warning", or nothing
	}{
		"killed":              {kill, all{incidentAt(10.5, Exit), incidentAt(21, Start)}, ""},
		"news of a kill late": {kill, all{incidentAt(20.1, Exit), incidentAt(21, Start)}, ""},
		"noise at shutdown":   {kill, all{incidentAt(10.2, Exception), incidentAt(10.5, Exit)}, ""},
		"panic at shutdown":   {kill, all{incidentAt(10.2, Fatal), incidentAt(10.5, Exit)}, "warning"},
		"the same, seen late": {kill, all{incidentAt(10.5, Exit), polled}, "warning"},
		"panic before a kill": {kill, all{incidentAt(9, Fatal), incidentAt(10.5, Exit)}, Crash},
		"noise before a kill": {kill, all{incidentAt(9.9, Exception), incidentAt(10.5, Exit)}, "warning"},
		"panic in recovery": {
			kill,
			all{incidentAt(10.5, Exit), incidentAt(21, Start), incidentAt(22, Fatal), incidentAt(22, Exit)},
			Crash,
		},
		"exit in recovery": {
			kill,
			all{incidentAt(10.5, Exit), incidentAt(21, Start), incidentAt(22, Exit), incidentAt(23, Start)},
			UnexplainedExit,
		},
		"exit without peers": {
			harness.Fault{Kind: "kill", Nodes: both},
			all{incidentAt(10.5, Exit), incidentAt(21, Start), incidentAt(22, Exit), incidentAt(23, Start)},
			"warning",
		},
		"another node killed": {
			harness.Fault{Kind: "kill", Nodes: both[1:]}, all{incidentAt(15, Exit)}, UnexplainedExit,
		},
		"exit after a pause":   {pause, all{incidentAt(21, Exit)}, UnexplainedExit},
		"liveness probe":       {pause, all{probed}, "warning"},
		"evicted":              {pause, all{evicted}, "warning"},
		"panic, then evicted":  {pause, all{incidentAt(17, Fatal), evicted}, Crash},
		"exit before the load": {pause, all{incidentAt(-3, Exit)}, "warning"},
		"announced":            {pause, all{incidentAt(20, AnnouncedExit), incidentAt(21, Exit)}, ""},
		"survived":             {pause, all{incidentAt(3, Exception)}, "warning"},
		"not survived":         {pause, all{incidentAt(3, Exception), incidentAt(3.1, Exit)}, Crash},
		"out of memory":        {pause, all{incidentAt(3, Exit), incidentAt(3.1, OOM)}, OOMKill},
		"failed disk":          {disk(harness.DiskFault{Full: true}), all{incidentAt(15, Fatal), incidentAt(15, Exit)}, ""},
		"long after it":        {disk(harness.DiskFault{Full: true}), all{incidentAt(50, Fatal)}, Crash},
		"race on a bad disk": {
			disk(harness.DiskFault{Full: true}), all{incidentAt(15, Sanitizer)}, SanitizerReport,
		},
		"panic on a wiped disk": {wipe(false), all{incidentAt(15, Fatal), incidentAt(15, Exit)}, "warning"},
		"panic on a wiped disk that it claims to survive": {
			wipe(true), all{incidentAt(15, Fatal), incidentAt(15, Exit)}, Crash,
		},
		"exit on such a disk": {wipe(true), all{incidentAt(15, Exit)}, ""},
		"slow disk":           {disk(harness.DiskFault{Slow: 1}), all{incidentAt(15, Fatal)}, Crash},
		"damaged files": {
			disk(harness.DiskFault{Rotten: 1, Stays: true}), all{incidentAt(50, Fatal), incidentAt(50, Exit)}, "",
		},
		"removed": {harness.Fault{Kind: "membership", Name: "leave", Nodes: n1}, all{incidentAt(15, Exit)}, ""},
		"another one removed": {
			harness.Fault{Kind: "membership", Nodes: both[1:]}, all{incidentAt(15, Fatal)}, Crash,
		},
		"script":               {harness.Fault{Kind: "script"}, all{incidentAt(15, Exit)}, ""},
		"no process died":      {pause, all{watched, incidentAt(3, Fatal)}, "warning"},
		"only a kill followed": {kill, all{watched, incidentAt(9, Fatal), killed}, "warning"},
		"not watched again":    {kill, all{watched, killed, incidentAt(21, Start), incidentAt(22, Fatal)}, Crash},
		"survived before":      {kill, all{watched, incidentAt(3, Fatal), killed, incidentAt(22, Fatal)}, "warning"},
		"the user's pattern":   {pause, all{watched, custom}, Crash},
		"a worker panics":      {pause, all{watched, incidentAt(3, Fatal), child(3.1, 2<<8)}, Crash},
		"a silent death":       {pause, all{watched, child(3, 11)}, Crash},
		"a reported death":     {pause, all{watched, child(3, 0x86), incidentAt(3.5, Fatal)}, Crash},
		"an ignored death":     {pause, all{watched, child(3, 6), incidentAt(3.5, AnnouncedExit)}, ""},
		"the wrapper follows":  {pause, all{watched, child(3, 11), incidentAt(3.1, Exit)}, Crash},
		"a helper fails":       {pause, all{watched, child(3, 1<<8)}, "warning"},
		"abort on a bad disk":  {disk(harness.DiskFault{Full: true}), all{watched, child(15, 6)}, ""},
		"signal at shutdown":   {kill, all{segfault}, "warning"},
		"before a crash point": {
			harness.Fault{Kind: "crash", Nodes: n1, Point: &harness.Point{}}, all{segfault}, UnexplainedExit,
		},
		"panic in a hook": {harness.Fault{Kind: "operator", Nodes: n1}, all{incidentAt(15, Fatal)}, Crash},
	} {
		f := Checker().Check(t.Context(), historyOf(c.fault, c.incidents...))
		got := strings.Repeat("warning", len(f.Warnings))
		for kind, n := range f.Counts {
			got += strings.Repeat(kind, n)
		}
		if got != c.want || (f.Verdict == harness.Invalid) != (len(f.Counts) > 0) {
			t.Errorf("%s: got %q, want %q: %+v", name, got, c.want, f)
		}
	}
}

func TestCrashPointExcusesNoPanicOfANodeThatStillRanFreely(t *testing.T) {
	fault := harness.Fault{Kind: "crash", Nodes: []harness.NodeID{"n1"}, Point: new(harness.Point)}
	for name, c := range map[string]struct {
		panicAt float64
		held    harness.NodeID
		want    harness.Verdict
	}{
		"during the wait":    {10.2, "", harness.Invalid},
		"with a held thread": {10.2, "n1", harness.Valid},
		"during the kill":    {10.8, "", harness.Valid},
	} {
		h := historyOf(fault, incidentAt(c.panicAt, Fatal), incidentAt(c.panicAt, Exit))
		h[1].Evidence.Probes = []harness.Probe{{When: "during", Time: 10500 * time.Millisecond, Held: c.held}}

		if f := Checker().Check(t.Context(), h); f.Verdict != c.want {
			t.Errorf("%s: got %+v, want %s", name, f, c.want)
		}
	}
}

func TestCrashesAreGroupedByStack(t *testing.T) {
	first, other := incidentAt(1, Fatal), incidentAt(5, Fatal)
	first.Text, first.Log, first.Line = []string{"panic: it broke"}, "n1.log", 7
	other.Stack, other.Site = "b", "ring.go:3"
	f := Checker().Check(t.Context(),
		historyOf(harness.Fault{Kind: "pause"}, first, incidentAt(1.1, Exit), incidentAt(3, Fatal), other))
	const want = `n1 crashed 2 times, first at +1.000 s: "it broke".
The process of n1 exited with status 2 by +1.100 s.
The first report is at logs/n1.log:7:
| panic: it broke`
	if !maps.Equal(f.Counts, map[string]int{Crash: 3}) || len(f.Anomalies) != 2 ||
		strings.Join(f.Anomalies[0].Story, "\n") != want || f.Anomalies[1].Site != "ring.go:3" ||
		f.Anomalies[0].Count != 2 {
		t.Errorf("got %+v, want 3 crashes in 2 anomalies, the second at ring.go:3 and the first with %q", f, want)
	}
}

func TestOnlyTheSecondKillOfARecoveryIsExpected(t *testing.T) {
	killed := func(seconds float64) Incident {
		in := incidentAt(seconds, Exit)
		in.Status = killedStatus
		return in
	}
	for _, c := range []struct {
		name  string
		exits []Incident
		want  harness.Verdict
	}{
		{"recovery", []Incident{killed(22)}, harness.Valid},
		{"one", []Incident{killed(22)}, harness.Invalid},
		{"recovery", []Incident{incidentAt(22, Exit)}, harness.Invalid},
		{"recovery", []Incident{killed(22), killed(24)}, harness.Invalid},
	} {
		f := harness.Fault{Kind: "kill", Name: c.name, Nodes: []harness.NodeID{"n1"}}
		h := historyOf(f, append([]Incident{killed(10.5), incidentAt(21, Start)}, c.exits...)...)
		if got := Checker().Check(t.Context(), h); got.Verdict != c.want {
			t.Errorf("kill=%s, %v: got %s: %s; want %s", c.name, c.exits, got.Verdict, got.Summary, c.want)
		}
	}
}

func TestFailedRestartNamesItsFault(t *testing.T) {
	exit := incidentAt(22, Exit)
	exit.Text = []string{"starting", "bad lock"}
	f := Checker().Check(t.Context(), historyOf(harness.Fault{Kind: "power", Nodes: []harness.NodeID{"n1"}},
		incidentAt(10.5, Exit), incidentAt(21, Start), exit))
	const want = `That was within 2.0 s of its restart after f1, in which n1 lost power.
The last line of its log was "bad lock".`
	if len(f.Anomalies) != 1 || strings.Join(f.Anomalies[0].Story[1:3], "\n") != want {
		t.Errorf("got %+v, want one anomaly with %q", f, want)
	}
}
