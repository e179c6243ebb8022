package main

import (
	"strings"
	"testing"
)

func TestSelectionFollowsFocusAndCluster(t *testing.T) {
	all := []spec{{name: "cart", title: "cart: adds"}, {name: "cart-full", title: "cart-full: hints", onlySimulated: true}}
	for _, c := range []struct {
		focus, cluster string
		docker         bool
		want           string
	}{
		{"", "", true, "sim/cart sim/cart-full /cart"},
		{"", "", false, "/cart /cart-full"},
		{"", "sim", true, "/cart /cart-full"},
		{"", "docker", true, "/cart"},
		{"cart", "", true, "sim/cart /cart"},
		{"sim/cart-full, cart", "docker", true, "/cart-full /cart"},
		{"hints", "", true, "sim/cart-full"},
		{"cart,typo", "", true, ""},
	} {
		first, then := selection{c.focus, c.cluster, func() bool { return c.docker }}.split(all)
		var got []string
		for _, s := range append(first, then...) {
			got = append(got, s.cluster+"/"+s.name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestFailuresWithOneCauseAreExplainedOnce(t *testing.T) {
	var failed []*specOutput
	for i, cause := range []string{"reads-repair", "", "reads-repair", ""} {
		name := "abcd"[i : i+1]
		failed = append(failed, &specOutput{name: name, title: name, cause: cause, failure: []string{name}})
	}

	var lines []string
	for _, f := range describeFailures(failed, "/results") {
		lines = append(lines, f.Lines...)
	}
	if got, want := strings.Join(lines, ";"), "a;  the same cause failed: c;b;d"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUnmatchedFocusNamesTheUnknownSpec(t *testing.T) {
	err := selection{focus: "cart, typo"}.unmatchedFocusError([]string{"cart", "bulk"})
	if want := `no spec is named "typo"`; !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %q, want it to begin with %q", err, want)
	}
}
