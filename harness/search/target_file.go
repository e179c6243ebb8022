package search

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/nemesis/episode"
	"cartwheel/workloads/together"
)

// A targetVariant is a target file with one value for each of its settings. It has what a seed chooses
// among, which is what a hunt of a third-party store varies.
type targetVariant struct {
	launch.Offer
	job      launch.Job
	episodes []episode.Episode
}

func (s Settings) hasTargetFile() bool {
	return s.Job.Target != "" && s.Job.Target != harness.ReferenceStoreName
}

// surveyTargetFile returns the variants of the target file. Only --vary gives more than one.
func (s Settings) surveyTargetFile(ctx context.Context) (variants []targetVariant, err error) {
	j := s.Job
	j.Cluster = s.cluster()
	j.Settings = slices.DeleteFunc(slices.Clone(j.Settings), isSettingOf(reference.Vary))
	j.ReferenceFlags = slices.DeleteFunc(slices.Clone(j.ReferenceFlags), func(flag string) bool {
		return flag == "--"+reference.Vary
	})

	jobs := []launch.Job{j}
	store, _ := launch.NamedStore(j.Target) // the survey reports the error
	for _, setting := range store.Settings {
		if s.varies() && !slices.ContainsFunc(j.Settings, isSettingOf(setting.Name)) {
			jobs = withEachValue(jobs, setting)
		}
	}

	for _, j := range jobs {
		offer, err := launch.Survey(ctx, j, s.Workloads)
		if err != nil {
			return nil, err
		}
		variants = append(variants, targetVariant{offer, j, offeredEpisodes(offer)})
	}
	return variants, nil
}

func isSettingOf(name string) func(string) bool {
	return func(setting string) bool { return strings.HasPrefix(setting, name+"=") }
}

func withEachValue(jobs []launch.Job, setting thirdparty.Setting) (combined []launch.Job) {
	for _, j := range jobs {
		given := slices.Clip(j.Settings)
		for _, value := range setting.Values {
			j.Settings = append(given, setting.Name+"="+value)
			combined = append(combined, j)
		}
	}
	return combined
}

func offeredEpisodes(offer launch.Offer) []episode.Episode {
	check, _ := episode.Find(episode.Redundancy) // the name is a constant
	all := append(slices.Clone(episode.All(len(offer.DataNodes))), check)
	return slices.DeleteFunc(all, func(e episode.Episode) bool { return !offer.HasFaults(e.Nemesis()) })
}

// jobOfTargetFile returns the job of a seed. With --vary, the seed chooses a variant, and under
// --nemesis all also an episode or some kinds of faults.
func (s Settings) jobOfTargetFile(seed uint64) launch.Job {
	r := rand.New(rand.NewPCG(seed, 0))
	v := pick(r, s.variants)
	j := v.job
	j.Seed, j.Workload = seed, v.Workloads[seed%uint64(len(v.Workloads))]
	if !s.varies() {
		return j
	}

	j.UnusualKeys = r.IntN(unusualKeysEvery) == 0
	lacksEpisodes := func(workload string) bool { return !slices.Contains(v.EpisodeWorkloads, workload) }
	forEpisodes := slices.DeleteFunc(slices.Clone(v.Workloads), lacksEpisodes)
	if j.Nemesis == engine.AllNemeses && len(v.episodes) > 0 && len(forEpisodes) > 0 && r.IntN(episodeEvery) == 0 {
		e := pick(r, v.episodes)
		j.Episode, j.Nemesis, j.Time, j.Workload, j.Rate = e.Name, e.Nemesis(), e.Length(), pick(r, forEpisodes), 0
		return j
	}

	other := pick(r, v.Workloads)
	if other != j.Workload && v.Traits[other].Mixable && v.Traits[j.Workload].Mixable && r.IntN(mixEvery) == 0 {
		j.Workload += together.Separator + other
	}
	if j.Nemesis == engine.AllNemeses {
		j.Nemesis = v.drawFaults(r)
		j.Overlap = pick(r, []string{"", engine.OverlapNone, engine.OverlapWindows})
	}
	return j
}

// One seed in so many gets each of these.
const (
	episodeEvery     = 2
	unusualKeysEvery = 8
	mixEvery         = 2
)

// faultKindsMax is the most kinds of random faults in one run.
const faultKindsMax = 3

// drawFaults returns some kinds of faults, each either whole or with one of its faults.
func (v targetVariant) drawFaults(r *rand.Rand) string {
	var list []string
	for _, i := range r.Perm(len(v.Faults))[:1+r.IntN(min(faultKindsMax, len(v.Faults)))] {
		choice := v.Faults[i]
		if len(choice.Names) > 0 && (choice.NeedsNames || r.IntN(2) == 0) {
			choice.Kind += "=" + pick(r, choice.Names)
		}
		list = append(list, choice.Kind)
	}
	return strings.Join(list, ",")
}

func pick[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }
