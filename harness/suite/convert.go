package suite

import (
	"maps"
	"net/url"
	"slices"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
)

// fieldsByFlag returns pointers to the fields that stand for a flag.
func (k *Config) fieldsByFlag() map[string]any {
	return map[string]any{
		"workload": &k.Workload, "nemesis": &k.Nemesis, "gaps": &k.Gaps, "schedule": &k.Schedule,
		"seed": &k.Seed, "time": &k.Time, "concurrency": &k.Concurrency, "rate": &k.Rate,

		"target": &k.Target, "client": &k.Client, "promises": &k.Promises, "set": &k.Settings,
		"cluster": &k.Cluster, "nodes": &k.Nodes, "image": &k.Image, "overlay": &k.Overlay,
		"attach": &k.Attach, "nodes-at": &k.NodesAt, "ssh": &k.SSH, "ssh-config": &k.SSHConfig,
		"port": &k.Port, "allow-damage": &k.AllowDamage, "upgrade-from": &k.UpgradeFrom,

		"startup": &k.Pace.Startup, "timeout": &k.Pace.Timeout, "notice": &k.Pace.Notice,
		"settle": &k.Pace.Settle, "tombstones": &k.Pace.Tombstones, "ready": &k.Ready, "quiescent": &k.Quiescent,

		"results": &k.Results, "capture": &k.Capture, "keep": &k.Keep,

		"read-quorum": &k.R, "write-quorum": &k.W, "quorum": &k.Quorum, "repair": &k.Repair,
		"no-anti-entropy": &k.NoAntiEntropy, "hint-bytes": &k.HintBytes, "hint-rate": &k.HintRate,
		"durability": &k.Durability, "flush-after": &k.FlushAfter, "vary": &k.Vary,
	}
}

// JobOf returns the job that the settings describe. An error is about Config.Flags.
func JobOf(k Config) (launch.Job, error) {
	j := launch.Job{Name: k.Suite, Dir: k.Dir, Mutant: k.Mutant, Control: k.Control}
	values, err := url.ParseQuery(k.Flags)
	if err != nil {
		return j, engine.Invalidf("%w", err)
	}

	flags, fields := runflags.Bind(&j), k.fieldsByFlag()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if flags.Lookup(name) == nil || fields[name] != nil {
			return j, engine.Invalidf("there is no flag --%s, or it has a field of its own", name)
		}
	}
	for name, field := range fields {
		o, _ := option.Lookup(name)
		values.Set(name, o.Flag(field).Value.String())
	}

	for _, o := range option.Table {
		for _, value := range values[o.Name] {
			if err := flags.Lookup(o.Name).Value.Set(value); err != nil {
				return j, engine.Invalidf("--%s: %w", o.Name, err)
			}
		}
	}
	return j, nil
}

// ConfigOf returns the settings that describe a test, without the flags that are listed in omit.
func ConfigOf(t engine.Test, omit ...string) Config {
	k := Config{Suite: t.Name}
	fields, others := k.fieldsByFlag(), url.Values{}
	for _, o := range option.Table {
		if !o.IsSet(t) || slices.Contains(omit, o.Name) {
			continue
		}
		for _, value := range o.Values(t) {
			if field := fields[o.Name]; field != nil {
				_ = o.Flag(field).Value.Set(value) // a flag of the same type has printed it
			} else {
				others.Add(o.Name, value)
			}
		}
	}
	k.Flags = others.Encode()
	return k
}
