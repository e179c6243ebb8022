package report

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
)

const (
	playbackRequestsMax = 20_000 // maximum requests in a playback; longer histories are sampled
	anomalyMarksMax     = 5      // anomalies of each checker that are marked
	ringNodesMax        = 40     // more nodes do not fit on the ring
)

// A playbackData is the JSON data for animating a run: the state of the cluster and the clients'
// requests. Nodes are indices into Nodes, and times are in milliseconds.
type playbackData struct {
	Live      bool             `json:"live"` // the run is under way
	SoFar     string           `json:"so_far,omitempty"`
	Nodes     []harness.NodeID `json:"nodes"`
	End       int64            `json:"end"`
	Every     int              `json:"every"` // sampling interval: every n-th request is included
	Faults    []playbackFault  `json:"faults"`
	Calls     [][4]int64       `json:"calls"` // start, end, node; 0 ok, 1 failed, 2 unknown
	Anomalies []playbackMark   `json:"anomalies"`
}

type playbackFault struct {
	From  int64    `json:"from"`
	To    int64    `json:"to"`
	Text  string   `json:"text"`
	Kind  string   `json:"kind"`
	Band  string   `json:"band"` // CSS class of its colour
	Nodes []int    `json:"nodes"`
	Cut   [][2]int `json:"cut"` // blocked links, as sender and receiver
}

type playbackMark struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// playbackOutcomes lists the outcomes by their index in a playback.
var playbackOutcomes = []harness.Kind{harness.OK, harness.Fail, harness.Info}

// newPlayback returns nil for a history that has nothing to animate.
func (a *analysis) newPlayback() *playbackData {
	p := &playbackData{
		Live:      len(a.res.Phases) == 0 && a.res.Plan.Backend != "",
		SoFar:     a.res.SoFar,
		Nodes:     slices.Clone(a.res.Plan.Nodes),
		Every:     1 + a.requestCount/playbackRequestsMax,
		Faults:    []playbackFault{},
		Calls:     [][4]int64{},
		Anomalies: []playbackMark{},
	}

	number := func(n harness.NodeID) int {
		i := slices.Index(p.Nodes, n)
		if i < 0 && n != "" && n != harness.Clients { // the node joined during the run
			i, p.Nodes = len(p.Nodes), append(p.Nodes, n)
		}
		return i
	}

	began := a.axisOrigin()
	at := func(t time.Duration) int64 { return (t - began).Milliseconds() }
	i := -1
	for r := range a.requests.All() {
		i++
		if n := number(r.Inv.Node); n >= 0 && i%p.Every == 0 {
			p.Calls = append(p.Calls, [4]int64{
				at(r.Inv.Time), at(a.endTimeOf(r)), int64(n),
				int64(slices.Index(playbackOutcomes, r.Done.Kind)),
			})
		}
	}

	if len(p.Nodes) == 0 || len(p.Nodes) > ringNodesMax || len(p.Calls) == 0 {
		return nil
	}

	for _, f := range injectedAndPlannedFaults(a.res) {
		w := a.windowOf(f)
		if !w.Injected && !p.Live {
			continue
		}

		injected := playbackFault{
			From: at(w.Start), To: at(w.Stop), Text: DescribeFault(f.Fault), Kind: f.Fault.Kind,
			Band: faultColorRole(f.Fault).name, Nodes: []int{}, Cut: [][2]int{},
		}
		for _, n := range f.Fault.Nodes {
			if i := number(n); i >= 0 {
				injected.Nodes = append(injected.Nodes, i)
			}
		}

		for _, l := range f.Fault.Links {
			from, to := number(l.From), number(l.To)
			if from >= 0 && to >= 0 && f.Fault.Does(harness.BlocksLinks) {
				injected.Cut = append(injected.Cut, [2]int{from, to})
			}
		}
		p.Faults = append(p.Faults, injected)
	}

	for _, f := range a.res.Findings {
		for _, an := range f.Anomalies[:min(anomalyMarksMax, len(f.Anomalies))] {
			if f.Verdict == harness.Invalid && len(an.Ops) > 0 && a.callByLine[an.Ops[0]] != nil {
				p.Anomalies = append(p.Anomalies, playbackMark{
					at(a.callByLine[an.Ops[0]].inv.Time),
					anomalykind.Singular(an.Kind),
				})
			}
		}
	}

	p.End = max(at(a.loadAndFaultsEnd()), p.Calls[len(p.Calls)-1][1])
	if p.Live {
		p.End = at(a.end)
	}
	return p
}
