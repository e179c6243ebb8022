package suite

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness/launch/option"
)

// Config must stay comparable: programs written for the first release use them as map keys.
func TestKnobsCanBeCompared(t *testing.T) {
	seen := map[Config]bool{{Seed: 1}: true}
	if !seen[Config{Seed: 1}] || seen[Config{Seed: 2}] {
		t.Error("knobs are not told apart by their values")
	}
}

func TestUnsupportedSettingsAreRefused(t *testing.T) {
	for want, k := range map[string]Config{
		"--promises is for third-party stores": {Promises: "linearizable"},
		"it is for running containers":         {Port: 70},
		"--hint-rate, --quorum: etcd has no such setting, only leases=off|on, reads=": {
			Target: "etcd", Quorum: "strict", HintRate: 5,
		},
		`cartwheel has no setting "speed"`:        {Settings: "speed=9"},
		"batch keys some: want a value such as 0": {Settings: "batch-keys=some"},
		"bucket n=x: ":                    {Settings: "bucket=n=x"},
		"etcd cannot be simulated":        {Target: "etcd", Cluster: "sim"},
		`etcd has no setting "writes"`:    {Target: "etcd", Settings: "writes=all"},
		`"some" is none of linearizable`:  {Target: "etcd", Settings: "reads=some"},
		"cart needs a store that keeps s": {Target: "etcd", Workload: "cart"},
		"no client for these nodes":       {NodesAt: "n1=127.0.0.1:1"},
		"write NAME=HOST:PORT":            {NodesAt: "127.0.0.1:1", Target: "redis"},
		"each node needs a unique name": {
			NodesAt: "a=127.0.0.1:1,a=127.0.0.1:2",
			Target:  "redis",
		},
		"a quote or bracket is not closed": {NodesAt: "a=127.0.0.1:1", Client: "x 'y"},
		"has no image to start":            {Client: "cat"},
		"--image is for nodes that":        {NodesAt: "a=127.0.0.1:1", Target: "redis", Image: "x"},
		"--capture needs containers":       {NodesAt: "a=127.0.0.1:1", Target: "redis", Capture: "all"},
	} {
		if err := Check(k); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", k, err, want)
		}
	}
}

func TestTableHasTheZeroValueOfEachSetting(t *testing.T) {
	for _, o := range option.Table {
		if want := fmt.Sprint(o.FieldInConfig(&Config{})); o.Setting && o.Unset != want {
			t.Errorf("--%s: got Unset %q, want %q", o.Name, o.Unset, want)
		}
	}
}

func TestDeprecatedTestResetsTheOtherFields(t *testing.T) {
	got := Config{Seed: 7, Target: "etcd", Program: "cw", Test: new(OpaqueTest)}.Command()
	if want := (Config{Program: "cw"}).Command(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
