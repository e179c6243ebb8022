package reference

import (
	"errors"
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	storenode "cartwheel/store/node"
	"cartwheel/store/transport"
)

// A setting is one field of [harness.StoreOptions], and everything that depends on it.
type setting struct {
	name         string // for --set NAME=VALUE
	field        any    // points to the field: *bool, *int, *uint64, *string or *time.Duration
	daemonFlag   string // of cartwheeld, which gets the value unless it is zero
	simNodeField any    // points to the field of a simulated node that gets the value
}

// settingsTable lists the settings, bound to o and to a simulated node's configuration c. A row
// without flag and node either configures the harness itself, or is handled by special code in
// [daemonFlags] and [Configure].
func settingsTable(o *harness.StoreOptions, c *storenode.Config) []setting {
	return []setting{
		{"replicas", &o.Replicas, "replicas", &c.N},
		{"default-read-quorum", &o.R, "read-quorum", &c.R},
		{"default-write-quorum", &o.W, "write-quorum", &c.W},
		{"default-durability", &o.Durability, "durability", nil},
		{"requests-max", &o.RequestsMax, "requests-max", &c.InFlight},
		{"partitions", &o.Partitions, "partitions", &c.Partitions},
		{"hint-bytes", &o.HintBytes, "hint-bytes", &c.HintSizeBytesMax},
		{"hint-rate", &o.HintRate, "hint-rate", &c.HintRateBytes},
		{"transfer-rate", &o.TransferRate, "transfer-rate", &c.TransferRateBytes},
		{"cache-bytes", &o.CacheBytes, "cache-bytes", &c.CacheSizeBytes},
		{"memtable-bytes", &o.MemtableBytes, "memtable-bytes", &c.MemtableSizeBytes},
		{"batch-keys", &o.BatchKeys, "batch-keys", &c.BatchKeys},
		{"batch-bytes", &o.BatchBytes, "batch-bytes", &c.BatchBytes},
		{"check-interval", &o.CheckInterval, "check-interval", &c.CheckInterval},
		{"flush-after", &o.FlushAfter, "flush-after", &c.FlushAfter},
		{"tombstone-interval", &o.TombstoneInterval, "", &c.TombstoneInterval},
		{"tombstone-grace", &o.TombstoneGrace, "", &c.TombstoneGrace},
		{"admission", &o.Admission, "", &c.AdmissionTarget},
		{"no-anti-entropy", &o.NoAntiEntropy, "", nil},
		{"bucket", &o.Bucket, "", nil},
		{"routed", &o.Routed, "", nil},
		{"sessions", &o.Sessions, "", nil},
		{"together", &o.BatchesRequests, "", nil},
		{"hedged", &o.Hedged, "", nil},
		{"grown", &o.GrowsFromOneNode, "", nil},
		{"upgrading", &o.Upgrading, "", nil},
		{"release", &o.Release, "", nil},
	}
}

// asFlagValue wraps a field in a flag.Value, to parse and format it.
func asFlagValue(field any) flag.Value {
	var f flag.FlagSet
	switch p := field.(type) {
	case *bool:
		f.BoolVar(p, "v", *p, "")
	case *int:
		f.IntVar(p, "v", *p, "")
	case *uint64:
		f.Uint64Var(p, "v", *p, "")
	case *string:
		f.StringVar(p, "v", *p, "")
	case *time.Duration:
		f.DurationVar(p, "v", *p, "")
	}
	return f.Lookup("v").Value
}

// ApplySetting changes one of the store's settings by its name. In the options of a bucket "+"
// stands for ",", which separates settings on a command line.
func ApplySetting(o *harness.StoreOptions, name, text string) error {
	rows := settingsTable(o, new(storenode.Config))
	i := slices.IndexFunc(rows, func(s setting) bool { return s.name == name })
	if i < 0 {
		return fmt.Errorf("cartwheel has no setting %q, only %s", name, strings.Join(SettingNames(), ", "))
	}

	err := asFlagValue(rows[i].field).Set(strings.ReplaceAll(text, "+", ","))
	switch {
	case err != nil:
		err = fmt.Errorf("want a value such as %s", asFlagValue(rows[i].field))
	case strings.HasPrefix(text, "-") && name != "admission":
		err = errors.New("must not be negative")
	case name == "bucket" && text != "":
		_, err = store.ParseBucket("drawn:" + o.Bucket)
	case name == "default-durability" && text != "":
		_, err = store.ParseDurability(text)
	case name == "release" && text != "" && !slices.Contains(Releases(), text):
		err = fmt.Errorf("want one of %s", strings.Join(Releases(), ", "))
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", strings.ReplaceAll(name, "-", " "), text, err)
	}
	return nil
}

// SettingNames lists the names that [ApplySetting] accepts.
func SettingNames() (names []string) {
	for _, s := range settingsTable(new(harness.StoreOptions), new(storenode.Config)) {
		names = append(names, s.name)
	}
	return names
}

// ChangedSettings lists the settings, as NAME=VALUE, with which [ApplySetting] turns base into o.
func ChangedSettings(base, o harness.StoreOptions) (settings []string) {
	before := settingsTable(&base, new(storenode.Config))
	for i, s := range settingsTable(&o, new(storenode.Config)) {
		if text := asFlagValue(s.field).String(); text != asFlagValue(before[i].field).String() {
			settings = append(settings, s.name+"="+strings.ReplaceAll(text, ",", "+"))
		}
	}
	return settings
}

// daemonFlags returns the arguments of cartwheeld for the settings.
func daemonFlags(o harness.StoreOptions) (words []string) {
	for _, b := range bucketFlags(o) {
		words = append(words, "--bucket", b)
	}

	words = append(words, "--tombstone-interval", o.TombstoneInterval.String(),
		"--tombstone-grace", o.TombstoneGrace.String())
	if o.Admission > 0 {
		words = append(words, "--admission", o.Admission.String())
	} else if o.Admission < 0 {
		words = append(words, "--admission", "off")
	}
	if o.NoAntiEntropy {
		words = append(words, "--repair-interval", "0s")
	}
	if o.FlushAfter > 0 {
		words = append(words, "--object-buffer")
	}

	zero := settingsTable(new(harness.StoreOptions), new(storenode.Config))
	for i, s := range settingsTable(&o, new(storenode.Config)) {
		if text := asFlagValue(s.field).String(); s.daemonFlag != "" && text != asFlagValue(zero[i].field).String() {
			words = append(words, "--"+s.daemonFlag, text)
		}
	}
	return words
}

// Configure sets up simulated nodes as [memberCommand] does for those in containers.
func Configure(o harness.StoreOptions) func(*storenode.Config) {
	buckets, durability := bucketsAndDurability(o)
	return func(c *storenode.Config) {
		for _, s := range settingsTable(&o, c) {
			if s.simNodeField != nil {
				reflect.ValueOf(s.simNodeField).Elem().Set(reflect.ValueOf(s.field).Elem())
			}
		}
		c.Buckets, c.Durability = buckets, durability
		c.ObjectBuffer = o.FlushAfter > 0
		if o.Upgrading && c.Rand != nil { // Rand is nil when the monitor reads the config
			c.Protocol = transport.CurrentProtocol
			c.Protocol.Max += int(c.Rand.Named("harness: release") % 2)
		}
		if o.Release != "" {
			c.Partitions = releaseDiskPartitions
		}
		if o.NoAntiEntropy {
			c.RepairInterval = -1
		}
	}
}
