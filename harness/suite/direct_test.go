package suite

import (
	"testing"

	"cartwheel/harness/target"
)

func TestClientsThatMayNeedTheLoopbackAddressKeepIt(t *testing.T) {
	etcd, err := target.Read("../target/builtin/etcd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	program := target.Program([]string{"client"}, "")
	for name, c := range map[string]struct {
		store target.Store
		tls   string
		want  bool
	}{
		"built-in":  {store: etcd, want: true},
		"TLS":       {store: etcd, tls: "on"},
		"opted out": {store: target.Store{Protocol: etcd.Protocol, Direct: new(false)}},
		"program":   {store: target.Store{Protocol: program}},
		"opted in":  {store: target.Store{Protocol: program, Direct: new(true)}, want: true},
	} {
		if got := connectsDirectly(c.store, map[string]string{"tls": c.tls}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
