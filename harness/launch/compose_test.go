package launch

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

func TestFlagsApplyToTheComposeFileOfATargetOrAreRefused(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{
		"t.yaml": {Data: []byte("{name: s, client: cat, compose: ., user: me}")},
		"compose.yaml": {Data: []byte(`services:
  a: {image: s, expose: [80]}
  b: {image: s, expose: [80]}
  extra: {image: e, pid: host}`)},
	}); err != nil {
		t.Fatal(err)
	}

	extra := []string{"extra"}
	for _, c := range []struct {
		flags harness.Where
		want  string
	}{
		{harness.Where{}, "--without extra"},
		{harness.Where{Without: extra, Port: 81, Data: "/d"}, "2 nodes as me"},
		{harness.Where{Without: extra, Services: []string{"a"}}, "1 nodes as me"},
		{harness.Where{Without: extra, Compose: []string{"."}}, "2 nodes as me"},
		{harness.Where{Without: extra, Services: extra}, "both a node and left out"},
		{harness.Where{Without: extra, Data: "d"}, "want the absolute path"},
		{harness.Where{Without: extra, Attach: []string{"p"}}, "are for nodes that the run starts"},
		{harness.Where{Attach: []string{"p"}}, "<nil>"},
		{harness.Where{Target: "redis:7", Compose: []string{"."}}, "the version of --target"},
	} {
		var j Job
		if j.Where, j.Dir = c.flags, dir; j.Target == "" {
			j.Target = "t.yaml"
		}
		s, err := j.resolveTarget()
		got := fmt.Sprint(err)
		if err == nil && !j.hasExternalNodes() {
			got = fmt.Sprintf("%d nodes as %s", s.Nodes, s.Pods.Options(engine.Session{}).Custom.User)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.flags, got, c.want)
		}
	}
}
