package metrics

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"cartwheel/store/admin"
)

// expectMetrics scrapes a node with the given counts and checks that the page contains the wanted
// lines.
func expectMetrics(t *testing.T, counts map[string]uint64, wanted ...string) {
	t.Helper()
	m := New(slog.New(slog.DiscardHandler))
	m.Register(Source{
		Status: func(context.Context) (admin.Status, error) {
			return admin.Status{Counters: counts}, nil
		},
		Engines: func() map[string]*pebble.Metrics { return nil },
	})

	page := httptest.NewRecorder()
	m.Handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range wanted {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("the page lacks %q:\n%s", want, page.Body)
		}
	}
}

// Prometheus treats a decreasing counter as a restart, so a value that can fall must be a gauge.
func TestValuesThatCanFallAreGauges(t *testing.T) {
	expectMetrics(t, map[string]uint64{
		"storage_set_aside": 2, "gossip_forked": 1, "hints_held": 3, "storage_damaged": 4,
	},
		"# TYPE cartwheel_storage_set_aside gauge\ncartwheel_storage_set_aside 2\n",
		"# TYPE cartwheel_gossip_forked gauge\ncartwheel_gossip_forked 1\n",
		"# TYPE cartwheel_hints_held gauge\ncartwheel_hints_held 3\n",
		"# TYPE cartwheel_storage_damaged_total counter\ncartwheel_storage_damaged_total 4\n",
	)
}

func TestTimesAreInSeconds(t *testing.T) {
	expectMetrics(t, map[string]uint64{
		"admission_waited_hint_microseconds":    2_500_000,
		"admission_foreground_p99_microseconds": 3_000,
	},
		"counter\ncartwheel_admission_waited_hint_seconds_total 2.5\n",
		"gauge\ncartwheel_admission_foreground_p99_seconds 0.003\n",
	)
}
