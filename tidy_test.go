package cartwheel

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"iter"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// layers is the table of docs/ARCHITECTURE.md. It maps each package to the packages of this module
// that it may import. "x/..." stands for x and all packages below it. A package that is not listed
// fails the test.
var layers = map[string][]string{
	".": {
		"harness", "harness/cluster/fixed", "internal/engine", "internal/report", "internal/target/thirdparty",
		"harness/checker/finding", "harness/generator", "internal/workload/custom", "nemesis",
		"internal/checker/crash",
	},

	"internal/text/plaintext":         {},
	"internal/text/storeerror":        {},
	"internal/checker/calls":          {"harness", "harness/checker/timeline", "harness/history"},
	"internal/checker/claim":          {"harness", "harness/checker/story"},
	"internal/checker/nodestate":      {"harness", "harness/checker/...", "internal/checker/calls"},
	"internal/text/secret":            {},
	"internal/text/yamlfile":          {},
	"internal/text/secret/secrettest": {},
	"internal/search/campaign":        {},
	"internal/git":                    {},
	"internal/git/gittest":            {},
	"internal/report/junit":           {"internal/report/label", "harness"},
	"internal/report/label":           {"harness"},
	"internal/report/progress":        {"harness", "harness/runner", "harness/screen"},

	"store":                 {},
	"store/version":         {"store"},
	"store/ring":            {"store"},
	"store/ring/transition": {"store", "store/ring"},
	"store/placement":       {"store", "store/ring/transition"},
	"store/quorum":          {"store"},
	"store/merkle":          {"store"},
	"store/clock":           {},
	"store/internal/skew":   {"store", "store/clock"},
	"store/detector":        {"store"},
	"store/worker":          {},
	"store/build":           {},
	"store/manual":          {},
	"store/spelling":        {},
	"store/admission":       {"store"},
	"store/admin":           {"store", "store/ring", "store/ring/transition", "store/merkle", "store/membership"},
	"store/storage": {
		"store", "store/admin", "store/version", "store/ring", "store/clock",
		"store/merkle",
	},
	"store/hint": {
		"store", "store/version", "store/ring", "store/ring/transition",
		"store/storage",
	},
	"store/repair": {
		"store", "store/version", "store/ring", "store/ring/transition",
		"store/storage", "store/merkle",
	},
	"store/coordinator": {
		"store", "store/version", "store/ring", "store/ring/transition",
		"store/quorum", "store/storage", "store/clock", "store/worker",
	},
	"store/membership": {"store", "store/ring", "store/ring/transition", "store/placement"},
	"store/gossip":     {"store", "store/ring/transition"},
	"store/transfer": {
		"store", "store/admin", "store/version", "store/ring", "store/ring/transition",
		"store/storage", "store/merkle", "store/repair",
	},
	"store/reap": {
		"store", "store/ring", "store/ring/transition", "store/storage",
		"store/merkle", "store/clock",
	},
	"store/storepb": {},
	"store/rpc": {
		"store", "store/admin", "store/ring", "store/ring/transition", "store/merkle",
		"store/membership", "store/storepb",
	},
	"store/transport": {
		"store", "store/admin", "store/rpc", "store/version", "store/ring", "store/ring/transition",
		"store/storage", "store/coordinator", "store/storepb", "store/merkle", "store/gossip",
		"store/membership", "store/transfer", "store/reap",
	},
	"store/transport/callstream": {"store", "store/storepb", "store/worker"},
	"store/crdt":                 {"store", "store/version"},
	"store/credentials":          {"store"},
	"store/credentials/certtest": {"store/credentials"},
	"store/client": {
		"store", "store/admin", "store/rpc", "store/version",
		"store/transport/callstream", "store/storepb", "store/crdt", "store/clock", "store/ring",
		"store/membership", "store/ring/transition",
	},
	"store/metrics":          {"store", "store/coordinator", "store/transport"},
	"store/node":             {"store/..."},
	"store/machine":          {},
	"store/cmd/cartwheeld":   {"store/...", "internal/text/yamlfile"},
	"store/cmd/cartwheelctl": {"store/..."},

	"harness":                   {},
	"harness/reach":             {},
	"harness/history":           {"harness"},
	"harness/history/edn":       {"harness", "harness/history", "internal/workload/txn"},
	"harness/generator":         {"harness"},
	"harness/generator/gentest": {"harness", "harness/generator"},
	"harness/counterexample":    {"harness", "harness/history"},
	"internal/checker/crash": {
		"harness", "harness/checker/finding", "harness/checker/story", "harness/checker/timeline",
		"internal/checker/cause", "internal/checker/nodestate", "internal/report/label",
	},
	"internal/cluster/monitor": {"harness", "internal/checker/crash"},
	"internal/report/logs":     {"internal/cluster/monitor"},
	"harness/runner": {
		"workloads/together",
		"internal/fault/restart", "internal/checker/crash", "internal/cluster/monitor",
		"internal/checker/cause", "internal/checker/claim", "harness/checker/timeline",
		"internal/checker/nodestate", "internal/checker/calls", "internal/workload/field",
		"harness/checker/story", "internal/report/junit", "internal/report/label",
		"harness", "harness/counterexample", "harness/history",
		"harness/generator", "internal/text/...", "internal/checker/uptime", "internal/checker/property",
	},
	"harness/checker":          {"harness", "harness/checker/..."},
	"harness/checker/story":    {"harness"},
	"harness/checker/finding":  {"harness"},
	"harness/checker/pbs":      {"harness"},
	"harness/checker/timeline": {"harness", "harness/checker/story"},
	"harness/checker/index": {
		"harness", "harness/checker/finding", "harness/checker/pbs", "harness/checker/story",
		"harness/checker/timeline",
	},
	"harness/checker/causality": {
		"harness", "harness/checker/finding", "harness/checker/index", "harness/checker/pbs",
		"harness/checker/story",
	},
	"internal/checker/uptime": {
		"harness", "harness/checker/...", "harness/history", "internal/checker/calls",
		"internal/checker/claim",
	},
	"internal/checker/cause": {
		"harness", "harness/checker/story", "harness/checker/timeline", "internal/checker/calls",
	},
	"harness/checker/replica": {
		"internal/checker/cause",
		"harness", "harness/checker/finding", "harness/checker/index", "harness/checker/story",
		"harness/checker/timeline",
	},
	"harness/checker/register": {
		"harness", "harness/checker/causality", "harness/checker/finding",
		"harness/checker/index", "harness/checker/replica", "harness/checker/story",
		"harness/checker/timeline", "harness/history", "internal/checker/calls",
		"internal/checker/property",
	},
	"harness/checker/datatype": {
		"harness", "harness/checker/finding", "harness/checker/index",
		"harness/checker/replica", "harness/checker/story", "harness/checker/timeline",
		"harness/history", "internal/checker/calls",
	},
	"harness/checker/availability": {
		"harness", "harness/checker/finding", "harness/checker/story",
		"harness/checker/timeline", "harness/history", "internal/checker/calls",
	},
	"harness/checker/event": {
		"harness", "harness/checker/causality", "harness/checker/index",
		"harness/checker/timeline", "harness/history", "internal/checker/calls",
	},
	"harness/checker/checkertest": {"harness", "harness/checker/story", "harness/history"},
	"harness/checker/child":       {"harness/checker"},
	"harness/cluster/clustertest": {"harness"},
	"harness/cluster/fake":        {"harness"},
	"harness/cluster/fixed":       {"harness"},
	"harness/cluster/docker": {
		"internal/checker/crash", "internal/cluster/monitor",
		"docker", "harness", "harness/cluster/clustertest",
		"harness/cluster/docker/pcap", "internal/fault/inject", "internal/fault/tracer",
	},
	"internal/fault/inject": {
		"harness", "harness/cluster/docker/shaper", "internal/fault/tracer", "internal/fault/vdso",
	},
	"internal/cluster/ssh":      {"harness", "internal/cluster/monitor", "internal/fault/inject"},
	"internal/cluster/compose":  {"harness", "harness/cluster/docker", "internal/text/secret"},
	"internal/scaffold":         {"internal/cluster/compose", "internal/text/..."},
	"internal/fault/vdso":       {"harness", "internal/fault/procfs", "internal/fault/requests"},
	"internal/fault/tracer":     {"harness", "internal/fault/procfs", "internal/fault/requests"},
	"internal/fault/requests":   {},
	"internal/fault/procfs":     {},
	"harness/bridge":            {"harness"},
	"harness/bridge/bridgetest": {},
	"harness/bridge/rules": {
		"internal/search/failure",
		"harness", "harness/bridge", "internal/workload/txn", "internal/checker/property",
		"internal/target/thirdparty", "harness/cluster/fixed", "internal/workload/field",
	},
	"harness/trace": {"harness"},
	"harness/cluster/sim": {
		"harness", "harness/cluster/...", "harness/runner",
		"harness/history", "harness/trace", "store/...",
	},
	"harness/cluster/sim/fate":   {},
	"harness/cluster/sim/bubble": {},
	"harness/cluster/sim/wire":   {"harness", "harness/cluster/sim/fate"},
	"harness/cluster/sim/disk":   {"harness", "harness/cluster/sim/fate", "store/storage"},
	"harness/cluster/sim/seeds":  {"internal/search/campaign"},
	"harness/cluster/sim/monitor": {
		"harness", "harness/cluster/sim", "harness/cluster/sim/disk", "store/...",
	},
	"harness/target": {
		"internal/checker/crash", "internal/cluster/compose", "internal/search/failure", "internal/git",
		"harness", "harness/bridge", "harness/cluster/...", "workloads/kv",
		"harness/target/...", "internal/text/yamlfile", "internal/engine", "internal/target/thirdparty",
		"internal/target/s3client",
		"internal/target/sqlclient", "internal/cluster/ssh", "internal/text/secret", "internal/target/login",
	},
	"internal/checker/isolation": {
		"harness", "harness/checker/finding", "harness/checker/story", "harness/history",
		"internal/workload/txn",
	},
	"internal/checker/imported": {
		"internal/checker/property", "harness", "harness/checker", "harness/history/...", "harness/runner",
		"internal/checker/isolation", "internal/workload/txn",
	},
	"workloads/transaction": {
		"harness", "harness/checker/...", "harness/generator", "harness/history",
		"internal/checker/isolation", "internal/checker/property", "internal/workload/txn", "internal/workload",
	},
	"internal/workload/txn":     {"harness"},
	"internal/target/sqlclient": {"harness", "internal/workload/txn", "internal/target/login"},
	"internal/target/s3client":  {"harness", "harness/bridge", "internal/target/login"},
	"internal/target/role":      {"harness"},
	"internal/target/login":     {"harness"},

	"harness/target/cartwheel/model": {"harness", "store/..."},

	"harness/target/cartwheel": {
		"harness", "harness/target/cartwheel/model", "store/...", "internal/target/role",
	},
	"harness/target/etcd":         {"harness", "internal/workload/txn", "internal/target/login"},
	"harness/target/nats":         {"harness", "internal/target/login"},
	"harness/target/redis":        {"harness", "internal/target/login"},
	"harness/target/riak":         {"harness", "harness/target/httpjson", "internal/target/login"},
	"harness/target/swift":        {"harness", "harness/target/httpjson", "internal/target/login"},
	"harness/target/tarantool":    {"harness", "internal/target/login"},
	"harness/target/k2v":          {"harness", "internal/target/login"},
	"harness/target/httpjson":     {"harness", "internal/target/login"},
	"harness/target/weaviate":     {"harness", "harness/target/httpjson", "internal/target/login"},
	"harness/target/alternator":   {"harness", "harness/target/httpjson", "internal/target/login"},
	"harness/target/cql":          {"harness", "internal/target/login"},
	"harness/target/columntest":   {"harness"},
	"harness/target/dynamotest":   {"harness"},
	"harness/mutation":            {"harness", "harness/checker/story", "internal/search/campaign"},
	"harness/mutation/mechanical": {"internal/search/campaign"},
	"harness/lab/ancestor":        {"store", "store/version"},
	"harness/lab/strategy":        {"store", "store/ring"},
	"harness/lab/bench":           {"store", "store/client", "store/rpc"},
	"harness/lab/bench/client":    {"store", "store/client"},
	"harness/lab/anomaly":         {"harness"},
	"harness/report":              {"harness", "internal/search/hunt", "harness/target", "internal/report"},
	"internal/report": {
		"internal/checker/calls", "internal/checker/crash", "internal/report/logs",
		"internal/search/failure", "harness/checker/index",
		"harness", "harness/cluster/sim/seeds", "harness/history", "harness/trace",
		"internal/search/hunt", "harness/checker/story", "internal/report/junit", "internal/report/label",
	},
	"harness/lab/paper": {
		"harness", "harness/cluster/sim", "harness/history",
		"harness/runner", "harness/suite", "harness/target/cartwheel", "store/ring",
		"harness/lab/strategy", "harness/lab/ancestor",
	},
	"internal/search/hunt": {
		"harness", "harness/checker/story", "harness/cluster/sim/seeds", "internal/search/campaign",
		"harness/shrink", "internal/report/label", "internal/search/failure",
	},
	"harness/screen": {},
	"harness/shrink": {"harness", "harness/checker/story"},
	"harness/shrink/trial": {
		"harness", "harness/shrink", "harness/runner",
		"harness/cluster/sim", "harness/target",
	},
	"harness/suite": {
		"internal/search/failure", "internal/search/repro", "workloads/together",
		"harness/...", "nemesis/...", "workloads/kv", "internal/text/secret", "internal/engine/...",
		"internal/target/reference", "internal/target/thirdparty", "internal/workload/custom", "internal/report",
		"internal/cluster/ssh", "internal/target/login",
	},
	"harness/cmd/cartwheel": {
		"harness/...", "nemesis/...", "workloads/...", "store/build", "store/manual",
		"internal/...",
	},

	"harness/compat":            {},
	"harness/guide":             {},
	"internal/endtoend":         {},
	"harness/packaging/archive": {},
	"harness/packaging":         {},

	"harness/cluster/k8s/job": {"harness/cluster/k8s/kube"},
	"harness/cluster/k8s": {
		"internal/cluster/monitor",
		"harness", "harness/cluster/docker", "harness/cluster/k8s/kube", "internal/fault/inject",
	},
	"harness/cluster/k8s/play": {
		"harness", "harness/cluster/docker", "harness/cluster/k8s/...", "harness/suite", "nemesis",
	},
	"harness/cluster/k8s/remote": {
		"internal/cluster/monitor",
		"harness", "harness/cluster/docker", "internal/report", "harness/runner", "harness/suite",
		"harness/target/cartwheel", "nemesis",
	},
	"harness/cluster/k8s/hold": {},
	"harness/cluster/k8s/kube": {"harness/cluster/docker"},

	"harness/cluster/docker/pcap":   {},
	"harness/cluster/docker/shaper": {"harness"},
	"harness/cmd/shaper": {
		"harness/cluster/docker/shaper", "internal/fault/tracer", "internal/fault/vdso", "store/build",
	},

	"internal/engine/option":   {"harness", "internal/engine", "nemesis/schedule"},
	"internal/engine/runflags": {"harness/suite", "internal/engine/..."},
	"internal/search/baseline": {
		"harness", "harness/bridge", "harness/cluster/docker", "harness/suite", "harness/target",
		"internal/engine/...", "internal/git", "internal/text/...",
	},
	"internal/search/findings": {
		"harness", "harness/bridge", "harness/report", "harness/suite", "harness/target",
		"internal/search/campaign", "internal/engine/runflags", "internal/text/secret",
		"harness/runner", "internal/search/repro",
	},
	"internal/search/failure": {
		"internal/checker/crash",
		"harness", "internal/text/yamlfile", "internal/checker/cause", "workloads/together",
	},
	"internal/search/repro": {
		"harness", "harness/checker/story", "harness/runner", "internal/engine",
		"internal/search/failure", "nemesis/schedule", "harness/shrink", "workloads/kv",
		"workloads/together", "internal/checker/crash",
	},
	"internal/search/program": {"harness", "harness/mutation", "harness/runner", "harness/suite"},
	"internal/search": {
		"harness", "harness/checker/story", "harness/cluster/sim/...", "internal/search/hunt", "harness/reach",
		"harness/shrink", "harness/suite", "internal/search/campaign", "internal/search/program", "store/build",
		"harness/report", "harness/runner", "internal/engine/...", "internal/report/label",
		"internal/search/failure", "internal/search/repro", "harness/target",
	},
	"internal/search/realnodes": {
		"internal/cluster/monitor",
		"harness/...", "nemesis/...", "workloads/kv", "workloads/together", "internal/engine/...",
		"internal/search/...", "internal/checker/uptime", "internal/checker/claim", "internal/report/label",
		"internal/checker/nodestate", "internal/checker/property", "internal/text/secret",
	},
	"internal/search/mutants": {
		"harness", "harness/checker/story", "harness/cluster/sim/seeds", "internal/search/hunt",
		"harness/mutation/...", "harness/suite", "internal/search/campaign", "internal/search/program",
		"internal/search",
	},
	"internal/checker/property": {
		"harness", "harness/checker/...", "harness/history",
		"internal/checker/...", "internal/text/storeerror", "internal/workload/field",
	},
	"internal/workload": {"harness", "internal/checker/..."},

	"internal/engine": {
		"internal/checker/crash", "internal/checker/uptime", "internal/cluster/monitor",
		"harness", "harness/bridge", "harness/runner", "nemesis/...", "internal/report",
		"internal/text/...",
	},
	"internal/target/thirdparty": {
		"internal/checker/crash", "internal/text/storeerror", "workloads/together", "internal/target/role",
		"harness", "harness/bridge", "harness/runner", "workloads/kv", "internal/engine", "internal/text/secret",
		"internal/workload/custom", "internal/checker/uptime", "internal/target/login", "harness/checker/story",
		"internal/checker/claim", "internal/checker/property",
		"internal/text/plaintext", "internal/checker/nodestate", "internal/workload/field",
	},
	"internal/workload/field": {"harness"},
	"internal/workload/custom": {
		"harness", "harness/bridge", "harness/checker/...", "harness/generator", "harness/runner",
		"harness/history", "internal/checker/property", "internal/text/secret", "internal/workload",
	},
	"internal/target/reference": {
		"harness", "harness/checker", "harness/target/cartwheel", "nemesis", "workloads/...",
		"harness/runner", "internal/engine",
	},

	"internal/fault/restart": {},
	"nemesis": {
		"harness", "internal/fault/restart", "internal/fault/tracer", "nemesis/grudge",
		"nemesis/schedule",
	},
	"nemesis/grudge":   {"harness"},
	"nemesis/schedule": {"harness", "nemesis/grudge"},

	"docker": {},

	"workloads/anything": {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/cart":     {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/counter":  {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/kv": {
		"internal/checker/isolation", "harness", "harness/generator", "harness/checker/...", "workloads/...",
		"internal/checker/property", "internal/workload", "internal/workload/field", "internal/workload/txn",
	},
	"workloads/library":  {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/register": {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/session":  {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/spec": {
		"harness", "harness/report", "harness/runner", "harness/suite", "workloads/spec/mark",
		"internal/report/progress",
		"harness/cluster/k8s/play", // with the build tag k8s
	},
	"workloads/spec/mark":    {},
	"workloads/spec/prepare": {"harness/cluster/docker"},
	"workloads/spec/tell":    {"harness/checker/story", "harness/runner", "harness/screen", "internal/report/progress", "workloads/spec/mark"},
	"workloads/together":     {"harness", "harness/generator", "harness/checker", "internal/workload"},
	"workloads/tombstone":    {},
}

// moved maps the packages of earlier releases to their new paths. Only a doc.go of deprecated
// aliases remains at the old path, and nothing in this module may import it.
var moved = map[string]string{
	"store/transport/trunk":  "store/transport/callstream",
	"harness/anomaly":        "harness/lab/anomaly",
	"harness/core":           "harness/counterexample",
	"harness/paper":          "harness/lab/paper",
	"harness/hunt":           "internal/search/hunt",
	"store/bench":            "harness/lab/bench",
	"store/ring/history":     "store/ring/transition",
	"store/ring/strategy":    "harness/lab/strategy",
	"store/version/ancestor": "harness/lab/ancestor",
}

// pure lists the packages that only compute: no context, goroutine, clock, global randomness, I/O
// or logger. Checkers are not listed, because they take a context as their time budget and run a
// worker pool.
var pure = []string{
	"store/version", "harness/lab/ancestor", "store/ring", "store/ring/transition",
	"harness/lab/strategy", "store/quorum", "store/merkle", "store/crdt",
	"harness/generator", "harness/generator/gentest", "nemesis/grudge", "nemesis/schedule",
}

// A ban is a call that is forbidden outside the listed packages.
type ban struct {
	call   string // package.Func as written
	except []string
	reason string
}

var bans = []ban{
	{"time.Now", []string{
		"store/clock", "store/cmd", "harness/lab/bench", "harness", "workloads",
		"nemesis", "internal",
	}, "take a clock.Clock, or a monotonic func() time.Duration"},
	{"time.Since", []string{
		"store/clock", "store/cmd", "harness/lab/bench", "harness", "workloads",
		"nemesis", "internal",
	}, "take a monotonic func() time.Duration"},
	{"context.TODO", nil, "pass the caller's context"},
	{"slog.Default", nil, "take a *slog.Logger in Options"},
	{"log.Fatal", nil, "return an error"},
	{"log.Fatalf", nil, "return an error"},
	{"log.Printf", nil, "use the injected slog.Logger"},
	{"runtime.NumCPU", []string{
		"harness/lab/bench", "store/machine", // these divide the CPUs among processes
	}, "ask runtime.GOMAXPROCS(0), which also knows the limit of a container"},
	{"os.Exit", []string{
		"store/cmd", "harness/cmd", "harness/packaging/archive", "workloads/spec/tell",
		"harness/lab/bench/client",
	}, "return an error; main exits"},
	{"os.Getenv", []string{
		"store/cmd", "harness/cmd",
		"harness/cluster/docker", // finds its engine as the docker command does
	}, "only commands read the environment"},
}

// columnsMax is the maximum line length, with tabs counted as four. Lines with string literals may
// be longer, so that messages stay searchable, and so may tables and code in comments.
const columnsMax = 120

func TestTreeKeepsTheHouseRules(t *testing.T) {
	packages := map[string]bool{}
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && file != "." || d.Name() == "bin" ||
			d.Name() == "results" || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if _, err := os.Stat(filepath.Join(file, "go.mod")); err == nil && d.IsDir() &&
			file != "." {
			return filepath.SkipDir // an example with its own module
		}
		if filepath.Ext(file) != ".go" {
			return nil
		}
		src, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		// example programs with this build tag belong to no package
		if !bytes.HasPrefix(src, []byte("//go:build ignore\n")) {
			packages[filepath.ToSlash(filepath.Dir(file))] = true
		}
		for _, complaint := range inspect(t, filepath.ToSlash(file), src) {
			t.Error(complaint)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for p := range packages {
		if _, ok := layers[p]; !ok && moved[p] == "" {
			t.Errorf("%s: not in the layer table of tidy_test.go; say there what it may import", p)
		}
		if _, err := os.Stat(filepath.Join(filepath.FromSlash(p), "doc.go")); err != nil &&
			!strings.Contains(p, "/cmd/") {
			t.Errorf("%s: has no doc.go", p)
		}
	}
	for p := range moved {
		if !packages[p] || !packages[moved[p]] {
			t.Errorf("%s moved to %s: one of them is not in the tree", p, moved[p])
		}
	}
	for p := range layers {
		if !packages[p] {
			t.Errorf("%s: in the layer table but not in the tree", p)
		}
	}
}

// A module that imports package cartwheel links the runner, the faults, the checkers and the
// report, but no store.
func TestTheCoreLinksNoStore(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-test", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	for _, core := range []string{"harness/runner", "nemesis", "harness/checker", "internal/report"} {
		if !slices.Contains(deps, "cartwheel/"+core) {
			t.Errorf("%s is not covered by this test", core)
		}
	}
	stores := regexp.MustCompile(`^cartwheel/(store|harness/(target|suite)|internal/target/reference)\b|` +
		`pebble|k8s\.io|docker|grpc|gocql|redigo|nats-io|tarantool|aws`)
	for _, p := range deps {
		if stores.MatchString(p) {
			t.Errorf("package cartwheel depends on %s", p)
		}
	}
}

func TestSuitesOfTheReferenceStoreLinkNoDrivers(t *testing.T) {
	out, err := exec.Command("go", "list", "-tags=nodrivers", "-deps", "./workloads/spec").Output()
	if err != nil {
		t.Fatal(err)
	}
	drivers := regexp.MustCompile(`gocql|redigo|nats-io|tarantool|aws|pgx|mysql|compose-go`)
	if p := drivers.Find(out); p != nil {
		t.Errorf("the tag nodrivers leaves a dependency on %s", p)
	}
}

// The Kubernetes client is slow to compile. Only the packages that "make test" skips may depend on
// it, in their code or their tests.
func TestOnlyTheCommandCompilesKubernetes(t *testing.T) {
	out, err := exec.Command("go", "list", "-test", "-f", "{{.ImportPath}} {{.Deps}}",
		"./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		p, deps, _ := strings.Cut(strings.TrimPrefix(line, "cartwheel/"), " ")
		if strings.Contains(deps, "k8s.io/") && !strings.HasPrefix(p, "harness/cluster/k8s") &&
			!strings.HasPrefix(p, "harness/cmd/cartwheel") {
			t.Errorf("%s depends on k8s.io", p)
		}
		if strings.Contains(deps, "k8s.io/client-go/kubernetes") {
			t.Errorf("%s depends on the generated clientset: use package kube", p)
		}
	}
}

// wide yields the lines that are too long.
func wide(fset *token.FileSet, f *ast.File, src []byte) iter.Seq[int] {
	quoted := map[int]bool{}
	ast.Inspect(f, func(n ast.Node) bool {
		if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
			for line := fset.Position(l.Pos()).Line; line <= fset.Position(l.End()).Line; line++ {
				quoted[line] = true
			}
		}
		return true
	})
	return func(yield func(int) bool) {
		n := 0
		for line := range strings.Lines(string(src)) {
			n++
			columns := utf8.RuneCountInString(line) - 1 + 3*strings.Count(line, "\t")
			if columns > columnsMax && !quoted[n] && !strings.Contains(line, "://") &&
				!strings.HasPrefix(line, "//\t") && !yield(n) {
				return
			}
		}
	}
}

// inspect returns what is wrong with one file.
func inspect(t *testing.T, file string, src []byte) (complaints []string) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, file, src, parser.ParseComments)
	if err != nil {
		return []string{err.Error()}
	}
	if ast.IsGenerated(f) {
		return nil
	}
	in, test := path.Dir(file), strings.HasSuffix(file, "_test.go")
	complain := func(at token.Pos, format string, args ...any) {
		complaints = append(complaints, fmt.Sprintf("%s: %s", fset.Position(at), fmt.Sprintf(format,
			args...)))
	}
	for _, imp := range f.Imports {
		name, _ := strconv.Unquote(imp.Path.Value)
		if why := importViolation(in, name, test); why != "" {
			complain(imp.Pos(), "%s", why)
		}
	}
	if test {
		return complaints
	}
	for line := range wide(fset, f, src) {
		complain(fset.File(f.Pos()).LineStart(line), "ends after column %d", columnsMax)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Name.Name == "init" && n.Recv == nil {
				complain(n.Pos(), "no init functions")
			}
			if n.Name.IsExported() && n.Doc == nil && in != "." && receiverExported(n) {
				complain(n.Pos(), "%s is exported and has no comment", n.Name.Name)
			}
		case *ast.GoStmt:
			complain(n.Pos(), "naked go statement: who waits for it? use WaitGroup.Go or an errgroup")
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && x.Obj == nil {
				if why := banned(in, x.Name+"."+n.Sel.Name); why != "" {
					complain(n.Pos(), "%s.%s: %s", x.Name, n.Sel.Name, why)
				}
			}
		}
		return true
	})
	return complaints
}

// receiverExported reports whether n is a function or a method of an exported type. Methods of
// unexported types need no comment, because their interface documents them.
func receiverExported(n *ast.FuncDecl) bool {
	if n.Recv == nil {
		return true
	}
	typ := n.Recv.List[0].Type
	if star, ok := typ.(*ast.StarExpr); ok {
		typ = star.X
	}
	if gen, ok := typ.(*ast.IndexExpr); ok {
		typ = gen.X
	}
	id, ok := typ.(*ast.Ident)
	return !ok || id.IsExported()
}

// importViolation returns why a package may not import another, or "". Tests are exempt from the
// layer table, except that the store's tests must not import the harness.
func importViolation(from, name string, test bool) string {
	ours := name == "cartwheel" || strings.HasPrefix(name, "cartwheel/")
	to := strings.TrimPrefix(name, "cartwheel/")
	switch {
	case moved[from] != "":
		return ""
	case moved[to] != "":
		return fmt.Sprintf("%s has moved to %s", to, moved[to])
	case to == "internal/text/plaintext": // any package may import it
		return ""
	case ours && under(from, "store") && !under(to, "store") && !under(to, "internal"):
		return fmt.Sprintf("the store does not know that it is tested: %s imports %s", from, to)
	case test:
		return ""
	case ours && !slices.ContainsFunc(layers[from], func(p string) bool {
		return p == to || strings.HasSuffix(p, "/...") && under(to, strings.TrimSuffix(p, "/..."))
	}):
		return fmt.Sprintf("the layer table does not let %s import %s", from, to)
	case name == "github.com/docker/docker/client" && from != "harness/cluster/docker":
		return "only harness/cluster/docker talks to an engine"
	case name == "math/rand" || name == "crypto/rand" && under(from, "store") &&
		from != "store/client" && from != "store/credentials/certtest" && !under(from, "store/cmd"):
		return fmt.Sprintf("%s: randomness comes from a seed, given in Options", name)
	case slices.Contains(pure, from) && slices.Contains([]string{
		"context", "os", "net", "log/slog",
		"io", "sync",
	}, name):
		return fmt.Sprintf("%s is pure: no %s", from, name)
	}
	return ""
}

// seeded lists the allowed names: those of math/rand/v2 that use the caller's source, and those of
// crypto/rand, which has its own rule. All others use the unseeded global source.
var seeded = []string{
	"New", "NewPCG", "NewChaCha8", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf",
	"Read", "Reader", "Text",
}

func banned(in, call string) string {
	for _, b := range bans {
		if b.call == call && !slices.ContainsFunc(b.except, func(p string) bool {
			return under(in, p)
		}) {
			return b.reason
		}
	}
	if name, ok := strings.CutPrefix(call, "rand."); ok && !slices.Contains(seeded, name) {
		return "global randomness; take a *rand.Rand or a store.Rand"
	}
	return ""
}

func under(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }

// Each rule must report code that violates it.
func TestRulesReportViolations(t *testing.T) {
	for _, c := range []struct{ name, file, src, want string }{
		{
			"store imports harness", "store/ring/x.go", "import _ \"cartwheel/harness\"",
			"does not know that it is tested",
		},
		{
			"store test imports harness", "store/ring/x_test.go", "import _ \"cartwheel/harness\"",
			"does not know that it is tested",
		},
		{
			"side by side", "store/hint/x.go", "import _ \"cartwheel/store/coordinator\"",
			"layer table",
		},
		{"unplaced package", "store/novel/x.go", "import _ \"cartwheel/store\"", "layer table"},
		{"pure with context", "store/version/x.go", "import _ \"context\"", "is pure"},
		{"old random", "harness/runner/x.go", "import _ \"math/rand\"", "randomness"},
		{
			"global random", "nemesis/x.go", "import \"math/rand/v2\"\nvar _ = rand.N(3)",
			"global randomness",
		},
		{
			"engine elsewhere", "nemesis/x.go", "import _ \"github.com/docker/docker/client\"",
			"talks to an engine",
		},
		{"real clock", "store/hint/x.go", "import \"time\"\nvar _ = time.Now()", "clock.Clock"},
		{"exit", "store/node/x.go", "import \"os\"\nfunc f() { os.Exit(1) }", "return an error"},
		{"naked go", "store/node/x.go", "func f() { go f() }", "naked go"},
		{"init", "store/node/x.go", "func init() {}", "no init"},
		{"undocumented", "store/node/x.go", "func Exported() {}", "no comment"},
		{"long line", "store/node/x.go", "//" + strings.Repeat(" why", 30), "after column 120"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := inspect(t, c.file, []byte("package x\n"+c.src+"\n"))
			if !slices.ContainsFunc(got, func(s string) bool {
				return strings.Contains(s, c.want)
			}) {
				t.Errorf("got %q, want a complaint with %q", got, c.want)
			}
		})
	}
	if got := inspect(t, "store/clock/x.go",
		[]byte("package x\nimport \"time\"\nvar _ = time.Now()\n")); len(got) > 0 {
		t.Errorf("clock may tell the time, got %q", got)
	}
}
