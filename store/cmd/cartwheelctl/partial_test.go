package main

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/client"
)

// Output says how many members answered, and claims nothing if none did.
func TestOutputSaysHowManyMembersAnswered(t *testing.T) {
	at := startCluster(t)
	if _, _, err := runCtl(t, append([]string{"put", "k", "v", "-w", "3"}, at...)...); err != nil {
		t.Fatal(err)
	}

	gone := closedAddress(t)
	for _, c := range []struct {
		command string
		one     string // printed if one member does not answer
		none    string // printed if no member answers
	}{
		{"hints", "no hints wait on the 2 of 3 members that answered\n", ""},
		{"stats nothing", "on the 2 of 3 members that answered\n", ""},
		{"trees", "on the 2 of 3 members that answered; no difference was found", ""},
		{"replicas k", "the 2 of 3 owners that answered agree", "none of the 3 owners answered"},
	} {
		ask := func(silent string) (string, error) { // the first --map of a member counts
			out, _, err := runCtl(t, slices.Concat(strings.Fields(c.command), []string{"--map", silent}, at)...)
			return out, err
		}
		out, err := ask("n3=" + gone)
		if err == nil || !strings.Contains(out, c.one) {
			t.Errorf("%s with one silent: %v\n%s\nwant %q", c.command, err, out, c.one)
		}
		out, err = ask("n1=" + gone + ",n2=" + gone + ",n3=" + gone)
		if err == nil || !strings.Contains(out, c.none) || c.none == "" && out != "" {
			t.Errorf("%s with all silent: %v\n%s\nwant %q", c.command, err, out, c.none)
		}
	}
}

func TestDrainedNodeIsShownAsSuch(t *testing.T) {
	for want, s := range map[string]client.Status{
		"drained":              {Draining: true, Settled: true},
		"read only: full disk": {Draining: true, Fault: "full disk"},
		"working":              {},
	} {
		if got := memberStateText(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if !newStatusJSON("n1", client.Status{Draining: true}).Draining {
		t.Error("JSON does not show it")
	}
}

func TestShortRowsDoNotShiftColumns(t *testing.T) {
	var out strings.Builder
	if err := printTable(&out, [][]string{
		{"A", "B", "C"}, {"1", "2", "3"}, {"1", "not reached"}, {"1", "2", "3"},
	}); err != nil {
		t.Fatal(err)
	}
	want := "A  B            C\n1  2            3\n1  not reached\n1  2            3\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

func TestMisspelledNamesAreCorrected(t *testing.T) {
	for _, c := range []struct {
		args, environ []string
		want          string
	}{
		{args: []string{"gett", "k"}, want: "get is meant"},
		{args: []string{"get", "k", "--servers", "a:1"}, want: "--server is meant"},
		{
			args: []string{"status"}, environ: []string{"CARTWHEELCTL_SERVERS=a:1"},
			want: "CARTWHEELCTL_SERVER is meant",
		},
		{args: []string{"put", "k", "v", "-w", "-1"}, want: "--write-quorum is -1"},
		{args: []string{"status", "n1"}, want: "takes no arguments"},
		{args: []string{"stats", "a", "b"}, want: "one prefix"},
		{args: []string{"join", "n4", "--capacity", "-1"}, want: "--capacity is -1"},
		{args: []string{"status", "--timeout", "-1s"}, want: "--timeout is -1s"},
	} {
		var out strings.Builder
		err := run(t.Context(), c.args, c.environ, &out, &out)
		if exitCode(err) != 254 || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %q", c.args, err, c.want)
		}
	}
}

// A value above the size limit fails definitely, even without a reachable node.
func TestLargeValueIsNotWritten(t *testing.T) {
	_, _, err := runCtl(t, "put", "k", strings.Repeat("x", store.ValueSizeBytesMax+1), "--server", closedAddress(t))
	if exitCode(err) != 1 || !strings.Contains(errorWithAdvice(err), "at most 1048576 bytes") {
		t.Errorf("got %v, exit code %d; want the size limit, 1", err, exitCode(err))
	}
}

func TestNodeOfAnotherClusterGetsNoCommand(t *testing.T) {
	flags := startCluster(t)
	server := flags[len(flags)-1]
	other := client.Layout{Cluster: 1}
	query := onlyInCluster(other, new(client.Status), func(context.Context, *client.Admin) (any, error) {
		t.Error("the command was sent")
		return nil, nil
	})

	_, err := queryMember(t.Context(), &globalFlags{}, store.Member{Address: server}, query)
	if !errors.Is(err, errOtherCluster) {
		t.Errorf("got %v, want errOtherCluster", err)
	}
}
