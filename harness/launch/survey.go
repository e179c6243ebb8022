package launch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/optional"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
	"cartwheel/nemesis/episode"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/together"
)

// An Offer lists the workloads and faults that a search can choose from on one target.
type Offer struct {
	Store     string   // its name and version
	Build     string   // identifies its image; empty if runs do not start one
	Arguments []string // describe the target and the search, with references in place of secrets
	Workloads []string
	Faults    []FaultChoice
	Skipped   []string // the kinds of faults that are impossible here, each with the reason
	// The names of those kinds, and of the workloads that the client or the model rules out.
	UnsupportedFaults, UnsupportedWorkloads []string

	// EpisodeWorkloads are the store's workloads that have episodes, the one with most functions first.
	// DataNodes are the nodes among which an episode chooses.
	EpisodeWorkloads []string
	DataNodes        []harness.NodeID

	// Traits says how the workloads can be varied, by name.
	Traits map[string]Traits
	// StartsNodes is set if runs start the nodes of a third-party store themselves. Only those
	// nodes get a heavy load and rapid faults without being asked.
	StartsNodes bool
	// CanAlternateFaults is set if kinds of fault can take turns in a run.
	CanAlternateFaults bool
	Events             map[string]string // of the target file
	Known              failure.Known     // likewise
	// Repairs is set if the store's model lets replicas differ until they are repaired.
	Repairs bool
	// Diskless is set if a node restarts without its data.
	Diskless bool
	// Exclusive is set if only one cluster can run at a time.
	Exclusive bool
	// Programs is set if each client is a process.
	Programs   bool
	Nodes      int                // size of the cluster
	Notice     time.Duration      // see [harness.TimeLimits]
	TimeLimits harness.TimeLimits // all time limits of the store
	// SmallestCluster is the size of a smaller cluster in which every node has every key. It is 0
	// unless the target file says that the store works with so few nodes.
	SmallestCluster int
	// Availability is the store's claim, or empty.
	Availability string
	target.Variation
}

// Traits are the fields of a [harness.Workload] that a search needs.
type Traits struct {
	Adjustable  []string
	KeyIdleTime time.Duration
	Mixable     bool // it can run together with the others that are
}

// A FaultChoice is a kind of fault with the named faults that are possible.
type FaultChoice struct {
	Kind       string
	Names      []string
	NeedsNames bool // the kind must not be used without names
}

// HasFaults reports whether the offer has all faults of a list such as "kill=one+all,pause".
func (o Offer) HasFaults(list string) bool {
	for kind, names := range engine.ParseNemesisList(list) {
		i := slices.IndexFunc(o.Faults, func(c FaultChoice) bool { return c.Kind == kind })
		lacks := func(name string) bool { return !slices.Contains(o.Faults[i].Names, name) }
		if i < 0 || names == nil && o.Faults[i].NeedsNames || slices.ContainsFunc(names, lacks) {
			return false
		}
	}
	return true
}

// Survey finds out which workloads and faults a target supports. It builds images, and may start a
// compose file as a trial. The workload "all" stands for every supported one. The test's nemeses
// limit the faults. Naming an unsupported workload or fault is an error.
func Survey(ctx context.Context, j Job, workloads []string) (o Offer, err error) {
	j.Results, j.Episode = "", ""
	o.Traits = make(map[string]Traits)
	if o.Workloads, err = j.supportedWorkloads(ctx, workloads, o.Traits); err != nil {
		return o, err
	}

	for _, name := range j.placeholderStore().Info().Workloads() {
		if slices.Contains(workloads, "all") && !slices.Contains(o.Workloads, name) {
			o.UnsupportedWorkloads = append(o.UnsupportedWorkloads, name)
		}
	}

	hidden, err := j.withWorkloadsAndSecretReferences(workloads)
	if err != nil {
		return o, err
	}

	o.Store, o.Arguments = strings.Join(j.Attach, ","), hidden.Arguments()[1:]
	j.Workload = o.Workloads[0]
	if j.needsKubernetesDispatch() { // only the pod that runs the test can ask the cluster
		for kind, names := range engine.ParseNemesisList(j.Nemesis) {
			o.Faults = append(o.Faults, FaultChoice{kind, names, names != nil})
		}
		return o, nil
	}

	p, err := j.resolveAfterTrialStart(ctx)
	if err != nil {
		return o, err
	}

	s := &faultSupportProbe{Nemesis: p.Options.Nemesis, offer: &o, preparedJob: p, ctx: ctx}
	p.Options.Nemesis = s
	if _, err := p.execute(ctx); !errors.Is(err, errSurveyed) {
		return o, err
	}

	info := p.Store.Info()
	o.Store = strings.TrimSpace(info.Name + " " + p.Options.Workload.Terms.Version)
	o.Nodes, o.Notice = p.Test.Nodes, p.Options.Workload.Terms.TimeLimits.Notice
	o.TimeLimits, o.Repairs = p.Options.Workload.Terms.TimeLimits, p.Options.Workload.UnconvergedKeys != nil
	o.Availability = p.Options.Workload.Terms.Availability
	o.EpisodeWorkloads, o.DataNodes = info.ScriptWorkloads, episode.DataNodes(p.Nodes, p.Layout)
	o.Programs, o.Diskless = thirdparty.IsProgram(p.store.Protocol), p.store.Diskless
	o.CanAlternateFaults, o.Events = info.Recovery == runner.Observed, p.store.Crashes.Events

	o.StartsNodes = !j.hasExternalNodes() && info.SharesClusters && !Simulated(j.Cluster)
	if o.StartsNodes {
		o.Variation, o.Exclusive = p.store.Variation, p.store.Pods.Exclusive
		o.Values = j.withStrongestValuesFirst(ctx, o.Values)
		o.Build = p.storeImageID(ctx)
		terms := p.Options.Workload.Terms
		n := terms.Replication.N
		if n > 2 && n == p.store.NodesMin && n < o.Nodes && len(terms.Zones) == 0 {
			o.SmallestCluster = n
		}
	}

	advice := thirdparty.ClientAdvice(p.store.Protocol, p.Options.Workload.Terms, p.Layout)
	if advice != "" && !j.usesReferenceStore() && o.Traits[j.Workload].Mixable {
		p.Notef("%s", advice)
	}
	if p.store.Known != nil {
		if o.Known, err = p.store.Known(p.Options.Workload.Terms.Settings); err != nil {
			return o, engine.Invalidf("%s: known: %w", p.store.Name, err)
		}
	}
	return o, nil
}

// withStrongestValuesFirst moves the values of settings under which a store promises no stale reads
// to the front. A run checks more with them.
func (j Job) withStrongestValuesFirst(ctx context.Context, values map[string][]string) map[string][]string {
	sorted := map[string][]string{}
	for name, list := range values {
		var strong, weak []string
		for _, value := range list {
			if j.rulesOutStaleReads(ctx, name+"="+value) {
				strong = append(strong, value)
			} else {
				weak = append(weak, value)
			}
		}
		sorted[name] = append(strong, weak...)
	}
	return sorted
}

// rulesOutStaleReads reports whether the store's model does that with a setting. If the setting is
// refused, the run that has it will say so.
func (j Job) rulesOutStaleReads(ctx context.Context, setting string) bool {
	j.Settings, j.Nemesis, j.Note = append([]string{setting}, j.Settings...), engine.NoNemesis, nil
	p, err := j.resolve(ctx)
	if err != nil {
		return false
	}

	model := p.Options.Workload.Terms.Model
	return model.HasQuorum() || model == harness.Linearizable
}

// storeImageID identifies the store's image. It is only a hint for the user, so there is no error.
func (p preparedJob) storeImageID(ctx context.Context) string {
	image := p.Test.Image
	if image == "" {
		image, _ = p.ensureStoreImage(ctx)
	}
	contents, _ := docker.ImageContents(ctx, image)
	return contents
}

// withWorkloadsAndSecretReferences returns the job with the workloads as one list, and references
// in place of its secrets.
func (j Job) withWorkloadsAndSecretReferences(workloads []string) (Job, error) {
	j.Workload = strings.Join(workloads, ",")
	secrets, err := j.secrets()
	if err != nil {
		return j, err
	}
	store, _ := j.withSecretValues(secrets).resolveTarget() // only its settings matter
	return j.withSecretReferences(secrets, store.Settings)
}

// supportedWorkloads returns the requested workloads, with "all" expanded to those that the target
// supports. It adds their traits to a map.
func (j Job) supportedWorkloads(
	ctx context.Context, asked []string, traits map[string]Traits,
) (fit []string, err error) {
	remote := j.needsKubernetesDispatch()
	if remote { // which workloads fit depends only on the clients
		nodes := map[harness.NodeID]string{"n1": "", "n2": "", "n3": ""}
		j.Attach, j.Port, j.ExternalNodes = nil, 0, fixed.New(nodes)
	}

	all := j.placeholderStore().Info().Workloads()
	var functions []string // a client may offer other functions for each workload, but a run has one set
	check := func(workload string) error {
		j.Workload, j.Nemesis, j.Note = workload, engine.NoNemesis, nil
		p, err := j.resolve(ctx)
		if err != nil {
			return err
		}
		w := p.Options.Workload
		mixable := !remote && slices.Contains(all, workload) && together.Mixable(w)
		if mixable && functions == nil {
			functions = w.Terms.Can
		}
		traits[workload] = Traits{w.Adjustable, w.KeyIdleTime, mixable && slices.Equal(functions, w.Terms.Can)}
		return nil
	}

	for _, name := range asked {
		if name != "all" {
			if err := check(name); err != nil && !remote { // a program may run only in its pod
				return nil, err
			}
			fit = append(fit, name)
			continue
		}
		supported := slices.DeleteFunc(slices.Clone(all), func(w string) bool { return check(w) != nil })
		if len(supported) == 0 {
			return nil, check(all[0])
		}
		fit = append(fit, supported...)
	}

	if len(fit) == 0 {
		return nil, engine.Invalidf("no workload")
	}

	seen := map[string]bool{}
	return slices.DeleteFunc(fit, func(name string) bool {
		again := seen[name]
		seen[name] = true
		return again
	}), nil
}

var errSurveyed = errors.New("the cluster was only surveyed")

// A faultSupportProbe replaces the nemesis of a run. Like any nemesis it is given the target and
// the cluster before anything starts. It records which faults they support, and then aborts the
// run.
type faultSupportProbe struct {
	harness.Nemesis
	preparedJob
	offer  *Offer
	ctx    context.Context // for Check, which has no context parameter
	target harness.Target
}

func (s *faultSupportProbe) SetTarget(t harness.Target) { s.target = t }

func (s *faultSupportProbe) check(n harness.Nemesis, c harness.Cluster) error {
	if a, ok := n.(harness.TargetAware); ok {
		a.SetTarget(s.target)
	}
	return n.Check(c)
}

func (s *faultSupportProbe) Check(c harness.Cluster) error {
	if err := s.check(s.Nemesis, c); err != nil {
		return err
	}

	list := s.Test.Nemesis
	if list == engine.AllNemeses {
		list = strings.Join(engine.FaultKinds(), ",")
	}

	kinds := nemesis.Kinds()
	for kind, names := range engine.ParseNemesisList(list) {
		i := slices.IndexFunc(kinds, func(k nemesis.Kind) bool { return k.Name == kind })
		if names != nil || i < 0 {
			s.offer.Faults = append(s.offer.Faults, FaultChoice{kind, names, names != nil})
			continue
		}
		if refusalErr := s.whyOptIn(kind, c); refusalErr != nil {
			s.offer.Skipped = append(s.offer.Skipped, fmt.Sprintf("nemesis %s: %v", kind, refusalErr))
			s.offer.UnsupportedFaults = append(s.offer.UnsupportedFaults, kind)
			continue
		}

		refusalErr := s.check(kinds[i].New(nil, schedule.Timing{}), c)
		choice := FaultChoice{kind, s.supportedFaults(kinds[i], c), refusalErr != nil}
		if refusalErr != nil && len(choice.Names) == 0 {
			first, _, _ := strings.Cut(refusalErr.Error(), "\n")
			first, _, _ = strings.Cut(first, "; choose another") // advice that does not apply here
			s.offer.Skipped = append(s.offer.Skipped, first)
			s.offer.UnsupportedFaults = append(s.offer.UnsupportedFaults, kind)
			continue
		}
		s.offer.Faults = append(s.offer.Faults, choice)
	}
	return errSurveyed
}

// whyOptIn says why a kind is left out unless the user names it: it needs a disk that the store
// lacks, or it traces the processes of attached nodes.
func (s *faultSupportProbe) whyOptIn(kind string, c harness.Cluster) error {
	if s.Test.Nemesis != engine.AllNemeses {
		return nil
	}
	if err := nemesis.OnlyByNameForStore(s.target, kind); err != nil {
		return err
	}
	if optIn, ok := c.(optional.FaultLimiter); ok && (harness.Fault{Kind: kind}).Does(harness.TracesCalls) {
		return optIn.OnlyByName(kind)
	}
	return nil
}

// supportedFaults returns the faults of a kind that the cluster and the store support. On nodes
// that the run did not start, it omits opt-in faults, except those that merely target a role or a
// zone.
func (s *faultSupportProbe) supportedFaults(k nemesis.Kind, c harness.Cluster) (names []string) {
	optIn, hasOptIn := c.(optional.FaultLimiter)
	for _, m := range k.Faults {
		fault := k.Name + "=" + m.Name
		if hasOptIn && optIn.OnlyByName(fault) != nil || nemesis.OnlyByNameForStore(s.target, fault) != nil {
			continue
		}
		if s.check(k.New([]string{m.Name}, schedule.Timing{}), c) != nil {
			continue
		}
		f := m.Make(rand.New(rand.NewPCG(0, 0)), c.Nodes())
		if f.Role == nil && m.OptIn && m.Name != "zone" && s.job.hasExternalNodes() {
			continue
		}
		if t := s.Test; f.Role != nil {
			t.Nemesis = fault
			if _, err := engine.PrepareRun(s.ctx, s.Store, t, s.Env); err != nil {
				continue
			}
		}
		names = append(names, m.Name)
	}

	if k.Name == nemesis.CrashKind {
		return withOneWayThroughCrashPoints(names, s.Options.Workload.Terms, s.Test.Nodes)
	}
	return names
}

// withOneWayThroughCrashPoints keeps crash=degraded if the store takes writes while a node is down,
// and otherwise crash=each. Both go through the same points. With crash=each, writes have no quorum
// once two of three nodes are held, so the third node may never come to the point.
func withOneWayThroughCrashPoints(names []string, terms harness.Terms, nodes int) []string {
	claim, _ := uptime.Parse(terms.Availability) // the run's preparation has checked it
	takesWrites := claim.ToleratesDown(nodes, 1)
	if r := terms.Replication; r.W > 0 && r.N > 0 {
		takesWrites = r.W < r.N
	}

	unused := nemesis.AtEachCallDegraded
	if takesWrites && slices.Contains(names, nemesis.AtEachCallDegraded) {
		unused = nemesis.AtEachCall
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == unused })
}
