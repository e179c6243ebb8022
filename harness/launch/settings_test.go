package launch_test

import (
	"errors"
	"strings"
	"testing"

	"cartwheel/harness/engine"
	"cartwheel/harness/suite"
)

func TestUnsupportedSettingsAreRefused(t *testing.T) {
	for want, k := range map[string]suite.Config{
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
		if err := check(k); !errors.Is(err, engine.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", k, err, want)
		}
	}
}
