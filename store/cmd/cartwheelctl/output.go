package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"cartwheel/internal/plaintext"
	"cartwheel/store"
	"cartwheel/store/client"
)

// printTable prints rows in columns. The first row is the heading. Shorter rows end with empty
// cells.
func printTable(w io.Writer, rows [][]string) error {
	var text strings.Builder
	t := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	for _, r := range rows {
		r = slices.Clone(r)
		for i, cell := range r {
			r[i] = plaintext.Line(cell)
		}
		// a missing cell would end the column for tabwriter, and the rows below would shift
		fmt.Fprintln(t, strings.Join(r, "\t")+strings.Repeat("\t", len(rows[0])-len(r)))
	}

	if err := t.Flush(); err != nil {
		return err
	}

	for line := range strings.Lines(text.String()) {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func joinNodeIDs(nodes []store.NodeID) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = string(n)
	}
	return strings.Join(names, " ")
}

func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// The JSON form of a key. Values are in base64, because they may contain any bytes. A value that
// is valid UTF-8 also appears in the field text.
type (
	keyJSON struct {
		Key      string        `json:"key"`
		Siblings []siblingJSON `json:"siblings"`
		Context  string        `json:"context"`
		Meta     metaJSON      `json:"meta"`
	}
	siblingJSON struct {
		Value     []byte `json:"value,omitempty"`
		Text      string `json:"text,omitempty"`
		Tombstone bool   `json:"tombstone,omitempty"`
		WriteID   string `json:"write_id"`
	}
	metaJSON struct {
		Coordinator store.NodeID `json:"coordinator"`
		Partition   uint32       `json:"partition"`
		Forwarded   bool         `json:"forwarded,omitempty"`
		N           int          `json:"n"`
		Need        int          `json:"need"`
		Owners      int          `json:"owners"`
		StandIns    int          `json:"stand_ins,omitempty"`
		TotalNanos  int64        `json:"total_nanos"`
		Entries     int          `json:"vector_entries"`
		Degraded    bool         `json:"degraded,omitempty"`
		Hinted      int          `json:"hinted,omitempty"`
		Repairs     int          `json:"repairs,omitempty"`
		Replies     []replyJSON  `json:"replies"`
	}
	replyJSON struct {
		Node      store.NodeID `json:"node"`
		StandsFor store.NodeID `json:"stands_for,omitempty"`
		State     string       `json:"state"`
		RTTNanos  int64        `json:"rtt_nanos"`
	}
)

// JSON of a member's status. 64-bit numbers are strings, because many JSON parsers would round
// them.
type (
	statusJSON struct {
		Member store.NodeID `json:"member"`
		// why the member did not answer; all other fields are then empty
		Error         string            `json:"error,omitempty"`
		NodeNumber    string            `json:"node_number,omitempty"`
		Incarnation   uint64            `json:"incarnation"`
		Ring          string            `json:"ring,omitempty"`
		Settled       bool              `json:"settled"`
		Draining      bool              `json:"draining,omitempty"`
		Fault         string            `json:"fault,omitempty"`
		Damage        string            `json:"damage,omitempty"`
		DamagedDirs   []string          `json:"damaged_dirs,omitempty"`
		Fenced        bool              `json:"fenced,omitempty"`
		Unconfirmed   bool              `json:"unconfirmed,omitempty"`
		Conflict      bool              `json:"conflict,omitempty"`
		Quarantined   []store.Key       `json:"quarantined,omitempty"`
		UptimeNanos   int64             `json:"uptime_nanos"`
		Wall          time.Time         `json:"wall"` // the member's own clock
		WriteAgeNanos int64             `json:"write_age_nanos"`
		Hints         uint64            `json:"hints"`
		InFlight      uint64            `json:"in_flight"`
		Peers         []peerJSON        `json:"peers"`
		Counters      map[string]uint64 `json:"counters"`

		ClockOffsetNanos *time.Duration `json:"clock_offset_nanos,omitempty"` // ahead of the median
	}
	peerJSON struct {
		Node          store.NodeID `json:"node"`
		Up            bool         `json:"up"`
		Compared      bool         `json:"compared"`
		CleanAgeNanos int64        `json:"clean_age_nanos"`

		ClockOffsetNanos *time.Duration `json:"clock_offset_nanos,omitempty"` // ahead of the member
	}
)

func newStatusJSON(member store.NodeID, s client.Status) statusJSON {
	out := statusJSON{
		Member:        member,
		NodeNumber:    fmt.Sprintf("%016x", s.NodeNumber),
		Incarnation:   s.Incarnation,
		Ring:          formatRingDigest(s.RingDigest),
		Settled:       s.Settled,
		Draining:      s.Draining,
		Fault:         s.Fault,
		Damage:        s.Damage,
		DamagedDirs:   s.DamagedDirs,
		Fenced:        s.Fenced,
		Unconfirmed:   s.Unconfirmed,
		Conflict:      s.Conflict,
		Quarantined:   s.Quarantined,
		UptimeNanos:   int64(s.Uptime),
		Wall:          s.Wall.UTC(),
		WriteAgeNanos: int64(s.WriteAge),
		Hints:         s.Hints,
		InFlight:      s.InFlight,
		Peers:         []peerJSON{},
		Counters:      s.Counters,
	}
	if s.ClockKnown {
		out.ClockOffsetNanos = &s.ClockOffset
	}

	for _, p := range s.Peers {
		peer := peerJSON{p.Node, p.Up, p.Compared, int64(p.CleanAge), nil}
		if p.ClockKnown {
			peer.ClockOffsetNanos = &p.ClockOffset
		}
		out.Peers = append(out.Peers, peer)
	}
	return out
}

// formatRingDigest formats the digest or id of a layout.
func formatRingDigest(d uint64) string { return fmt.Sprintf("%016x", d) }

func newKeyJSON(key string, siblings []store.Sibling, c store.Context, m store.Meta) keyJSON {
	out := keyJSON{
		Key:      key,
		Siblings: siblingsJSON(siblings),
		Context:  contextEncoding.EncodeToString(c),
		Meta: metaJSON{
			Coordinator: m.Coordinator,
			Partition:   m.Partition,
			Forwarded:   m.Forwarded,
			Degraded:    m.Degraded,
			Hinted:      m.Hinted,
			Repairs:     m.Repairs,
			Replies:     []replyJSON{},
			N:           m.N,
			Need:        m.Need,
			Owners:      m.Owners,
			StandIns:    m.StandIns,
			TotalNanos:  int64(m.Total),
			Entries:     m.VectorEntries,
		},
	}

	for _, r := range m.Replies {
		out.Meta.Replies = append(out.Meta.Replies, replyJSON{r.Node, r.For, r.State.String(), int64(r.RTT)})
	}
	return out
}

func siblingsJSON(siblings []store.Sibling) []siblingJSON {
	out := []siblingJSON{}
	for _, s := range siblings {
		j := siblingJSON{Value: s.Value, Tombstone: s.Tombstone, WriteID: s.WriteID.String()}
		if text := string(s.Value); strings.ToValidUTF8(text, "") == text {
			j.Text = text
		}
		out = append(out, j)
	}
	return out
}
