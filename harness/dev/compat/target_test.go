package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
)

// The release has run testdata/record/target: a target file, and a client of protocol 1.
func TestATargetFileAndItsClientWork(t *testing.T) {
	t.Parallel()
	eachRelease(t, "target.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		file := filepath.Join(dir, "store.yaml")
		s, err := target.Named(file)
		if err != nil {
			t.Fatal(err)
		}
		members := map[harness.NodeID]string{"n1": "10.0.0.1:8001", "n2": "10.0.0.2:8001"}
		o := s.Pods.Options(engine.Session{Terms: harness.Terms{Settings: map[string]string{"reads": "one"}}})
		for _, c := range []struct{ got, want string }{
			{fmt.Sprintf("%s %s %d %d %s",
				s.Name, s.Model, s.Nodes, s.Port, o.Data), "shop linearizable 3 8001 " +
				"/var/lib/shop"},
			{strings.Join(o.Command("n2", members), "|"), "serve|--id|n2|--peers|n1=10.0.0.1:7000 n2=10.0.0.2:7000|--reads|one"},
			{strings.Join(o.Custom.Env("n2", members), "|"), "FIRST=10.0.0.1|PLACE=2 of 2, after 10.0.0.1, beside 1"},
			{o.Custom.Files("n1", members)["/etc/shop.conf"], "listen 10.0.0.1\nbootstrap\n"},
			{strings.Join(o.Custom.Ready("n1", members), "|"), "probe|:8001|http://localhost/health?ready|-"},
			{strings.Join(o.Custom.Once[1]("n1", members), "|"), "shop|join|10.0.0.1"},
		} {
			if c.got != c.want {
				t.Errorf("got %q, want %q", c.got, c.want)
			}
		}
		text, err := os.ReadFile(filepath.Join(dir, "arguments.txt"))
		if err != nil {
			t.Fatal(err)
		}
		args := append(strings.Fields(string(text)), "--target", file)
		if out, code := run(t, programs(t), nil, "cartwheel", args...); code != 0 {
			t.Errorf("the run was valid, and now ends with %d:\n%s", code, out)
		}
	})
}
