package k8s

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestWorkloadSelectsContainerAndPort(t *testing.T) {
	const (
		db      = `{"name":"db","ports":[{"containerPort":6379}],"volumeMounts":[{"name":"data"}]}`
		metrics = `{"name":"metrics","ports":[{"containerPort":9100}]}`
	)
	for _, c := range []struct {
		pod  string
		port int
		want string
	}{
		{`"containers":[` + db + `]`, 0, "[s-1 s-2] db 6379 true"},
		{`"containers":[` + db + `,` + metrics + `]`, 6379, "db 6379 true"},
		{`"containers":[{"name":"bare"}]`, 80, "bare 80 false"},
		{`"containers":[` + db + `,` + metrics + `]`, 0, "declare [6379 9100]"},
		{`"containers":[` + db + `,` + metrics + `]`, 80, "--port"},
		{`"hostNetwork":true,"containers":[` + db + `]`, 0, "whole machines"},
	} {
		var set statefulSet
		if err := json.Unmarshal([]byte(`{"spec":{"replicas":2,"ordinals":{"start":1},
			"volumeClaimTemplates":[{"metadata":{"name":"data"}}],
			"template":{"spec":{`+c.pod+`}}}}`), &set); err != nil {
			t.Fatal(err)
		}
		w, err := set.toWorkload("s", c.port)
		got := fmt.Sprintln(w.Pods, w.Container, w.Port, w.hasPersistentVolumes, err)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s, port %d: got %s, want %s", c.pod, c.port, got, c.want)
		}
	}
}

func TestParseReference(t *testing.T) {
	if space, name, err := ParseReference("k8s:shop/sts/db"); space != "shop" || name != "db" {
		t.Errorf("got %q, %q, %v; want shop and db", space, name, err)
	}
	for _, bad := range []string{"k8s:", "k8s:/sts/db", "k8s:a/deployment/db", "k8s:a/sts/b,c"} {
		if _, _, err := ParseReference(bad); err == nil {
			t.Errorf("%s: no error", bad)
		}
	}
}
