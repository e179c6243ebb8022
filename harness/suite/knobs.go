package suite

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/target"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/together"
)

// Knobs say which run to do, in names and numbers. The zero value of a field is its
// default. They print as a command line, see [Knobs.Command].
type Knobs struct {
	Suite    string // names the run and its folder; default: the workload's name
	Workload string // see Workloads; default "cart"
	Nemesis  string // see Nemeses, separated by commas; default "partition"
	// how times between faults are drawn, see [schedule.Gaps]; default "uniform"
	Gaps        string
	Cluster     string        // see Clusters; default "docker"
	Seed        uint64        // of everything random
	Time        time.Duration // of the load; default 30s, or more for a store that is slow
	Nodes       int           // default 5
	Concurrency int           // client threads; default twice the nodes
	Rate        float64       // operations a second, all threads together; default: the workload's

	R, W   int    // replicas to ask; default: the workload's
	Quorum string // "strict" or "sloppy"; default: the workload's
	Repair string // of reads: "async", "blocking", "none" or "sampled"; default: the workload's

	NoAntiEntropy bool   // nodes do not compare what they hold: hints and reads alone repair
	HintBytes     uint64 // bytes of hints that a node keeps for others; default: the workload's
	// bytes of hints a second that a node delivers to one owner; default: the workload's
	HintRate int

	Durability string // of writes: "all", "one" or "none"; default: the workload's
	// what a lower durability leaves in memory is on disk so much later; "none" needs it. Default:
	// the workload's
	FlushAfter time.Duration
	Vary       bool // the seed chooses the store's other settings

	// Which store is tested, and where. Nothing of this is this repository's store, in a cluster of
	// the run's own. a store by its name, or a file that describes one, see package target
	Target string
	Store  *target.Store   `json:"-"` // the same as a value, for programs; not printed
	There  harness.Cluster `json:"-"` // nodes that the calling program runs; not printed
	// command of a program that talks to the store, see package bridge; default: the store's own
	Client string
	// where a file and a client are looked for; default: the current folder
	Dir string
	// containers that run already, with commas between, see [docker.Attachment]; or
	// k8s:NAMESPACE/statefulset/NAME
	Attach  string
	NodesAt string // nodes that run anywhere: "n1=HOST:PORT,n2=HOST:PORT"
	// on which attached nodes serve clients; default: the only one that they expose
	Port int
	// what the store claims, see [harness.Claims]; default: the store's own word
	Promises string
	Settings string      // of the store: "NAME=VALUE,NAME=VALUE"
	Pace     target.Pace // times that override the store's own
	// commands that override the store's own, see [target.Store.WithCommands]
	Ready, Quiescent string

	Schedule string // file of faults to replay instead of planning them; see schedule.json of a run
	Image    string // of the store, present in the engine; default: see [docker.StoreImage]
	Overlay  string // file for "go build -overlay" when the image is built
	Built    bool   // this program was built with the Overlay, which a simulation needs
	Mutant   string // bug of the catalogue that the Overlay or this build has in it, for Command
	Control  bool   // the run must find something; so must those of workloads that ask too much
	Results  string // folder for results; empty: nothing is written
	// filter of tcpdump's for packets to record, or [CaptureAll]; in containers only. Default: none
	// are
	Capture string
	Keep    bool   // leave the cluster running
	Program string // how this program is called, for Command; default "bin/cartwheel"

	pods harness.Cluster // see [RunInPod]
}

// CaptureAll asks for the packets between nodes, and those of clients.
const CaptureAll = docker.CaptureAll

// ErrKnobs marks knobs that make no run.
var ErrKnobs = errors.New("no such run")

func (k Knobs) withDefaults() Knobs {
	if !k.ownStore() {
		return k.defaultsFor(subject{}) // whoever finds the store knows the rest
	}
	return k.defaultsFor(subject{store: target.Own()})
}

// defaultsFor are those of runs of a store.
func (k Knobs) defaultsFor(s subject) Knobs {
	workload, nodes := "cart", s.store.Nodes
	if s.store.Copies == 0 {
		workload = "register"
	}
	if s.there != nil {
		nodes = len(s.there.Nodes())
	}
	k.Workload = cmp.Or(k.Workload, workload)
	k.Nemesis = cmp.Or(k.Nemesis, "partition")
	k.Cluster = cmp.Or(k.Cluster, "docker")
	k.Time = cmp.Or(k.Time, 30*time.Second)
	k.Nodes = cmp.Or(k.Nodes, nodes)
	k.Concurrency = cmp.Or(k.Concurrency, 2*k.Nodes)
	k.Suite = cmp.Or(k.Suite, k.Workload)
	k.Control = k.Control || isBroken(k.Workload)
	return k
}

// validate reports all that is wrong with the numbers at once. Names are judged by
// who looks them up.
func (k Knobs) validate(s subject) error {
	var problems []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			problems = append(problems, fmt.Errorf(format, args...))
		}
	}
	need(k.Gaps == "" || slices.Contains(schedule.Gaps(), k.Gaps), "gaps %q: %s", k.Gaps,
		strings.Join(schedule.Gaps(), ", "))
	need(k.Time > 0, "time %v: must be positive", k.Time)
	copies := s.store.Copies
	need(k.Nodes >= s.store.Least,
		"%d nodes: the store keeps %d replicas of each key, so there must be at least as many",
		k.Nodes, s.store.Least)
	need(s.there == nil || k.Nodes == len(s.nodes(k)), "%d nodes: %d run already", k.Nodes,
		len(s.nodes(k)))
	need(copies == 0 || k.Promises == "" && k.Settings == "",
		"promises and settings are for other stores: what %s promises its workloads know, see docs/GUARANTEES.md", s.store.Name)
	for _, f := range timeFlags(&k.Pace) {
		need(*f.value >= 0, "%s %v: must be positive", f.flag, *f.value)
	}
	need(k.Ready+k.Quiescent == "" || copies == 0 && !k.attachesToPods(),
		"--ready and --quiescent are for third-party stores outside of Kubernetes")
	need(k.Port == 0 || k.Attach != "", "port %d: it is for containers that run already (--attach)",
		k.Port)
	if others := k.tuned(); copies == 0 && len(others) > 0 {
		need(false, "%s: %s knows no such knob%s", strings.Join(others, ", "), s.store.Name,
			s.settable())
		return errors.Join(problems...)
	}
	need(k.Concurrency > 0, "concurrency %d: must be positive", k.Concurrency)
	need(k.Rate >= 0 && !math.IsInf(k.Rate, 0) && !math.IsNaN(k.Rate),
		"rate %v: must be a number from 0", k.Rate)
	need(k.R >= 0 && k.R <= copies, "read quorum %d: must be from 1 to the %d replicas of a key",
		k.R, copies)
	need(k.W >= 0 && k.W <= copies, "write quorum %d: must be from 1 to the %d replicas of a key",
		k.W, copies)
	need(k.Quorum == "" || slices.Contains(quorums, k.Quorum),
		"quorum %q: strict or sloppy", k.Quorum)
	need(k.Repair == "" || slices.Contains(repairs, k.Repair),
		"repair %q: async, blocking, none or sampled", k.Repair)
	need(!strings.Contains(k.Workload, together.Separator) || k.ask() == ask{},
		"workload %q: each part has its own quorums, repair and durability, as in cart.r1.w3.strict+set",
		k.Workload)
	need(k.HintRate >= 0, "hint rate %d: must be a number from 0", k.HintRate)
	need(slices.Contains([]string{"", "all", "one", "none"}, k.Durability),
		"durability %q: all, one or none", k.Durability)
	need(k.FlushAfter >= 0, "flush after %v: must not be negative", k.FlushAfter)
	need(k.Capture == "" || !Simulated(k.Cluster),
		"capture: a simulation has no packets. Leave it out, the trace.jsonl of a run with --cluster %s has its messages, or use --cluster docker", sim.World)
	need(k.Image == "" || k.Overlay == "",
		"an image and an overlay: the overlay would change nothing")
	return errors.Join(problems...)
}

// tuned lists the flags of the knobs that turn something of this repository's store.
func (k Knobs) tuned() (flags []string) {
	for flag, set := range map[string]bool{
		"--read-quorum": k.R != 0, "--write-quorum": k.W != 0, "--quorum": k.Quorum != "",
		"--repair":          k.Repair != "",
		"--no-anti-entropy": k.NoAntiEntropy, "--hint-bytes": k.HintBytes != 0,
		"--hint-rate":  k.HintRate != 0,
		"--durability": k.Durability != "", "--flush-after": k.FlushAfter != 0,
		"--vary": k.Vary, "--overlay": k.Overlay != "",
	} {
		if set {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return flags
}

// What nodes keep in memory where disks are bad at their files: no block that was read, and few
// writes. Otherwise a store has all that a run writes in memory, and a disk that fails to read has
// nothing to fail at.
const (
	cacheLittle    = 1
	memtableLittle = 16 << 10
)

// disturbsFiles reports whether disks are bad where a process meets them. A simulated disk is bad
// above the engine, whatever that keeps.
func (k Knobs) disturbsFiles() bool {
	return !Simulated(k.Cluster) && (asks(k.Nemesis, nemesis.DiskKind) ||
		asks(k.Nemesis, AllNemeses))
}

// apply sets the knobs of a workload's store and of its requests.
func (k Knobs) apply(w harness.Workload) harness.Workload {
	w.Store.NoAntiEntropy = w.Store.NoAntiEntropy || k.NoAntiEntropy
	w.Store.HintBytes = cmp.Or(k.HintBytes, w.Store.HintBytes)
	w.Store.HintRate = cmp.Or(k.HintRate, w.Store.HintRate)
	w.Store.FlushAfter = cmp.Or(k.FlushAfter, w.Store.FlushAfter)
	if k.Vary {
		w.Store = keepUp(vary(k.Seed, w.Store), w.Store, k.Rate*k.Time.Seconds())
		k.Durability = cmp.Or(k.Durability, varyDurability(k.Seed, w.Write))
	}
	if k.disturbsFiles() {
		w.Store.CacheBytes, w.Store.MemtableBytes = cmp.Or(w.Store.CacheBytes, cacheLittle),
			cmp.Or(w.Store.MemtableBytes, memtableLittle)
	}
	return k.ask().of(w)
}

func (k Knobs) ask() ask { return ask{k.R, k.W, k.Quorum, k.Repair, k.Durability} }

// program is how a command line calls this program from a folder: what "make build" makes, unless
// it was called by another name.
func program(name, dir string) string {
	if dir != "" && strings.Contains(name, "/") && !filepath.IsAbs(name) {
		name = filepath.Join(here(), name)
	}
	return Quoted(cmp.Or(name, "bin/cartwheel"))
}

// Command is the command line that does the run again, from where it was called. A run that a
// program has made of values has none.
func (k Knobs) Command() string {
	if k.Store != nil || k.There != nil {
		return ""
	}
	words := []string{program(k.Program, k.Dir)}
	if k.Mutant != "" {
		k.Overlay = "" // a file for this once
	}
	for _, word := range k.Arguments() {
		words = append(words, Quoted(word))
	}
	if k.Mutant != "" {
		words = append(words, "--mutant", Quoted(k.Mutant))
	}
	if k.Dir != "" {
		words = append([]string{"cd", Quoted(k.Dir), "&&"}, words...)
	}
	return strings.Join(words, " ")
}

// Arguments are the command line of the run without the program's name. Defaults are left
// out, so that it stays short enough to be read; so is where the results go.
func (k Knobs) Arguments() []string {
	own := target.Own()
	k = k.withDefaults()
	words := []string{
		"test", "--workload", k.Workload, "--nemesis", k.Nemesis, "--time",
		k.Time.String(), "--seed", strconv.FormatUint(k.Seed, 10),
	}
	add := func(flag, value string, differs bool) {
		if differs {
			words = append(words, flag, value)
		}
	}
	add("--gaps", k.Gaps, k.Gaps != "" && k.Gaps != schedule.GapsUniform)
	add("--cluster", k.Cluster, k.Cluster != "docker")
	add("--target", k.Target, k.Target != "" && k.Target != target.OwnName)
	for _, at := range listed(k.Attach) {
		words = append(words, "--attach", at)
	}
	add("--nodes-at", k.NodesAt, k.NodesAt != "")
	add("--port", strconv.Itoa(k.Port), k.Port != 0)
	add("--client", k.Client, k.Client != "")
	add("--promises", k.Promises, k.Promises != "")
	for _, setting := range listed(k.Settings) {
		words = append(words, "--set", setting)
	}
	for _, f := range timeFlags(&k.Pace) {
		add(f.flag, f.value.String(), *f.value != 0)
	}
	add("--ready", k.Ready, k.Ready != "")
	add("--quiescent", k.Quiescent, k.Quiescent != "")
	there := k.Attach != "" || k.NodesAt != ""
	add("--nodes", strconv.Itoa(k.Nodes),
		k.Nodes != 0 && (k.Nodes != own.Nodes || !k.ownStore()) && !there)
	add("--concurrency", strconv.Itoa(k.Concurrency), k.Concurrency != 2*k.Nodes)
	add("--rate", strconv.FormatFloat(k.Rate, 'g', -1, 64), k.Rate != 0)
	add("--read-quorum", strconv.Itoa(k.R), k.R != 0)
	add("--write-quorum", strconv.Itoa(k.W), k.W != 0)
	add("--quorum", k.Quorum, k.Quorum != "")
	add("--repair", k.Repair, k.Repair != "")
	if k.NoAntiEntropy {
		words = append(words, "--no-anti-entropy")
	}
	add("--hint-bytes", strconv.FormatUint(k.HintBytes, 10), k.HintBytes != 0)
	add("--hint-rate", strconv.Itoa(k.HintRate), k.HintRate != 0)
	add("--durability", k.Durability, k.Durability != "")
	add("--flush-after", k.FlushAfter.String(), k.FlushAfter != 0)
	if k.Vary {
		words = append(words, "--vary")
	}
	add("--schedule", k.Schedule, k.Schedule != "")
	add("--image", k.Image, k.Image != "")
	add("--overlay", k.Overlay, k.Overlay != "")
	switch k.Capture {
	case "":
	case CaptureAll:
		words = append(words, "--capture")
	default:
		words = append(words, "--capture="+k.Capture)
	}
	return words
}

// listed are the parts of a list with commas; none of an empty one.
func listed(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

// Quoted protects a word from a shell.
func Quoted(s string) string {
	plain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_./:,=+@", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	if s != plaintext.Line(s) { // output escapes it; in this form bash and zsh undo that
		return "$'" + plaintext.Line(strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s)) + "'"
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// playing is the list of nemeses for a schedule: those that the knobs name, and what else its
// faults are of.
func (k Knobs) playing(faults []harness.Fault) (string, error) {
	list := k.Nemesis
	kinds := Nemeses()[1:] // the first is none
	for _, f := range faults {
		switch {
		case !slices.Contains(kinds, f.Kind):
			return "", fmt.Errorf("%w: %s: fault %s: there is no kind %q, only %s", ErrKnobs,
				k.Schedule, f.ID, f.Kind, strings.Join(kinds, ", "))
		case list == "none":
			list = f.Kind
		case list != AllNemeses && !asks(list, f.Kind):
			list += "," + f.Kind
		}
	}
	return list, nil
}

// faults reads the schedule to replay, if there is one.
func (k Knobs) faults(read func(string) ([]byte, error), nodes []harness.NodeID) ([]harness.Fault,
	error,
) {
	if k.Schedule == "" {
		return nil, nil
	}
	data, err := read(k.Schedule)
	if err != nil {
		return nil, fmt.Errorf("%w: read schedule: %w", ErrKnobs, err)
	}
	faults, err := schedule.Decode(data)
	if err == nil {
		err = schedule.Validate(faults, nodes, k.Time)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrKnobs, k.Schedule, err)
	}
	if faults == nil {
		faults = []harness.Fault{} // an empty schedule means no faults, not a new plan
	}
	return faults, nil
}
