package metrics

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	provider "github.com/grpc-ecosystem/go-grpc-middleware/providers/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc"

	"cartwheel/store/admin"
	"cartwheel/store/coordinator"
)

// namespace is the prefix of the store's own metrics.
const namespace = "cartwheel_"

// A Source provides the data of a node. Its functions may be called concurrently.
type Source struct {
	Build   string // version of the program
	Status  func(context.Context) (admin.Status, error)
	Engines func() map[string]*pebble.Metrics // by name: data, hints
}

// Metrics collects the metrics of a daemon.
type Metrics struct {
	registry *prometheus.Registry
	requests *provider.ServerMetrics
	log      *slog.Logger
}

// latencyBuckets are upper bounds in seconds. They include 300 ms, the limit in the paper's
// example SLA (section 2.2).
var latencyBuckets = []float64{
	.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .2, .3,
	.5, 1, 2.5, 5, 10,
}

// New returns metrics without a node. A server needs its interceptors before the node exists.
func New(log *slog.Logger) *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		log:      log.With("component", "metrics"),
		requests: provider.NewServerMetrics(
			provider.WithServerHandlingTimeHistogram(provider.WithHistogramBuckets(latencyBuckets))),
	}
	m.registry.MustRegister(m.requests, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Interceptor measures the calls of a server.
func (m *Metrics) Interceptor() grpc.UnaryServerInterceptor {
	return m.requests.UnaryServerInterceptor()
}

// StreamInterceptor measures the streams of a server.
func (m *Metrics) StreamInterceptor() grpc.StreamServerInterceptor {
	return m.requests.StreamServerInterceptor()
}

// Register registers a node and the methods of its servers, so that their metrics appear in the
// first scrape. Call it once.
func (m *Metrics) Register(s Source, servers ...*grpc.Server) {
	for _, server := range servers {
		m.requests.InitializeMetrics(server)
	}
	m.registry.MustRegister(statusCollector{s, m.log})
}

// Handler serves the metrics.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry,
		promhttp.HandlerOpts{ErrorLog: slog.NewLogLogger(m.log.Handler(), slog.LevelWarn)})
}

// A statusCollector reads the node's status at each scrape.
type statusCollector struct {
	source Source
	log    *slog.Logger
}

// Describe describes nothing, so that Prometheus accepts whatever counts the node has (an
// unchecked collector).
func (statusCollector) Describe(chan<- *prometheus.Desc) {}

// statusTimeout limits how long a scrape waits for the node's status.
const statusTimeout = 5 * time.Second

func (c statusCollector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()

	st, err := c.source.Status(ctx)
	if err != nil {
		c.log.Warn("could not read the node's status", "err", err)
		return
	}

	e := emitter{out}
	e.emitGauge("info", "Always 1; the labels name the node and its build.", 1,
		"node", string(st.Node), "build", c.source.Build)
	e.emitStatus(st)
	e.emitCounters(st.Counters)
	for name, m := range c.source.Engines() {
		e.emitEngineMetrics(name, m)
	}
}

// gaugeNames are the node's counts that can fall, and so are gauges.
var gaugeNames = map[string]bool{
	"admission_slices_per_second": true, "admission_foreground_p99_seconds": true,
	"hints_at_once": true, "hints_at_once_limit": true, "repair_same": true,
	"storage_set_aside": true, "storage_partitions_lost": true, "gossip_forked": true,
}

type emitter struct{ out chan<- prometheus.Metric }

func (e emitter) emit(kind prometheus.ValueType, name, help string, value float64, labels ...string) {
	var names, values []string
	for pair := range slices.Chunk(labels, 2) {
		names, values = append(names, pair[0]), append(values, pair[1])
	}
	e.out <- prometheus.MustNewConstMetric(prometheus.NewDesc(namespace+name, help, names, nil),
		kind, value, values...)
}

func (e emitter) emitGauge(name, help string, value float64, labels ...string) {
	e.emit(prometheus.GaugeValue, name, help, value, labels...)
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (e emitter) emitStatus(st admin.Status) {
	e.emitGauge("incarnation",
		"Incarnation of the node; it rises at every start, and after a rollback.", float64(st.Incarnation))
	e.emitGauge("ring_version", "Number of the newest layout.", float64(st.Version.Number))
	e.emitGauge("ring_layouts_live",
		"Layouts that writes go to: 1 unless a change is pending, 0 before the node has joined.", float64(st.Live))
	e.emitGauge("requests_in_flight",
		"Requests being coordinated, work after their reply included.", float64(st.InFlight))
	e.emitGauge("last_write_age_seconds", "Time since a record last changed here.", st.WriteAge.Seconds())
	e.emitGauge("settled",
		"1 if nothing waits here and all peers had equal data after the last change.", boolToFloat(st.Settled))
	e.emitGauge("storage_damaged_directories",
		"Directories with damaged files that may have the only copy of some writes.", float64(len(st.DamagedDirs)))
	e.emitGauge("fault", "1 if the node takes no more writes.", boolToFloat(st.Fault != ""))

	if st.ClockKnown {
		e.emitGauge("clock_offset_seconds",
			"How far this node's clock is ahead of the median of the members' clocks.", st.ClockOffset.Seconds())
	}

	for _, p := range st.Peers {
		if p.ClockKnown {
			e.emitGauge("peer_clock_offset_seconds",
				"How far the peer's clock is ahead of this node's.", p.ClockOffset.Seconds(), "peer", string(p.Node))
		}
		e.emitGauge("peer_up", "1 if the peer answers, as far as this node knows.", boolToFloat(p.Up),
			"peer", string(p.Node))
		if p.Compared {
			e.emitGauge("peer_clean_age_seconds",
				"Time since the start of the last comparison with the peer that found no difference.",
				p.CleanAge.Seconds(), "peer", string(p.Node))
		}
	}
}

// versionsReturnedPrefix is the prefix of the counts of gets by the number of versions that they
// returned. The last one also counts all higher numbers.
const versionsReturnedPrefix = "coordinator_versions_returned_"

func (e emitter) emitCounters(counters map[string]uint64) {
	var versions [coordinator.VersionsCounted]uint64
	for name, n := range counters {
		if rest, ok := strings.CutPrefix(name, versionsReturnedPrefix); ok && len(rest) == 1 &&
			int(rest[0]-'0') < len(versions) {
			versions[rest[0]-'0'] = n
			continue
		}

		what, isTime := strings.CutSuffix(name, "_microseconds")
		if isTime { // Prometheus wants seconds: https://prometheus.io/docs/practices/naming/
			e.emitCounter(what+"_seconds", helpFor(what), float64(n)/1e6)
		} else {
			e.emitCounter(name, helpFor(name), float64(n))
		}
	}

	buckets, all, sum := map[float64]uint64{}, uint64(0), 0.0
	for v, n := range versions {
		all, sum = all+n, sum+float64(v)*float64(n)
		if v < len(versions)-1 {
			buckets[float64(v)] = all
		}
	}

	e.out <- prometheus.MustNewConstHistogram(prometheus.NewDesc(namespace+"versions_returned",
		"Versions that a get returned (section 6.3 of the Dynamo paper).", nil, nil), all, sum, buckets)
}

// emitCounter exports one of the node's counts.
func (e emitter) emitCounter(name, help string, value float64) {
	if strings.HasSuffix(name, "_held") || gaugeNames[name] {
		e.emitGauge(name, help, value)
	} else {
		e.emit(prometheus.CounterValue, name+"_total", help, value)
	}
}

// emitEngineMetrics exports the metrics of one of the node's databases.
func (e emitter) emitEngineMetrics(name string, m *pebble.Metrics) {
	e.emitGauge("engine_disk_bytes", "Bytes on disk.", float64(m.DiskSpaceUsage()), "engine", name)
	e.emitGauge("engine_read_amplification",
		"Sorted runs that a read may have to search.", float64(m.ReadAmp()), "engine", name)
	e.emitGauge("engine_compaction_debt_bytes",
		"Bytes that compactions still have to move.", float64(m.Compact.EstimatedDebt), "engine", name)
	e.emitGauge("engine_cache_bytes", "Bytes of tables in memory.", float64(m.BlockCache.Size), "engine", name)
	e.emit(prometheus.CounterValue, "engine_cache_hits_total",
		"Blocks of tables that were in memory.", float64(m.BlockCache.Hits), "engine", name)
	e.emit(prometheus.CounterValue, "engine_cache_misses_total",
		"Blocks of tables that were read from the disk.", float64(m.BlockCache.Misses), "engine", name)

	var fsync dto.Metric
	if m.LogWriter.FsyncLatency == nil || m.LogWriter.FsyncLatency.Write(&fsync) != nil {
		return
	}

	buckets := map[float64]uint64{}
	for _, b := range fsync.GetHistogram().GetBucket() {
		buckets[b.GetUpperBound()/float64(time.Second)] = b.GetCumulativeCount()
	}

	e.out <- prometheus.MustNewConstHistogram(prometheus.NewDesc(namespace+
		"engine_wal_fsync_seconds", "How long the log took to reach the disk.", []string{"engine"},
		nil),
		fsync.GetHistogram().GetSampleCount(),
		fsync.GetHistogram().GetSampleSum()/float64(time.Second), buckets, name)
}
