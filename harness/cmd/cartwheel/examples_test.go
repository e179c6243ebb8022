package main

import (
	"strings"
	"testing"

	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/internal/testmark"
)

// The guides' example files run against fake nodes that either share their data or do not.
func TestExamplesTellOneStoreFromTwoThatDoNotReplicate(t *testing.T) {
	testmark.Slow(t)

	t.Setenv("PATH", strings.TrimPrefix(bridgetest.Python(t), "PATH="))
	asNewUser(t)
	t.Chdir("../../../docs/examples")
	_, first := bridgetest.Serve(t)
	_, second := bridgetest.Serve(t)
	for flags, says := range map[string]string{
		"--client ./client.py --workload ./written_once.py":     "does not return the value",
		"--target targets/vector-clocks.yaml --workload unique": "siblings",
	} {
		args := append(strings.Fields("test --time 1s --settle 10ms --timeout 1m --notice 1ms "+
			"--availability none --concurrency 2 "+flags), "--results", t.TempDir(), "--nodes-at")
		expectOutput(t, append(args, "n1="+first+",n2="+first), exitValid)
		expectOutput(t, append(args, "n1="+first+",n2="+second), exitInvalid, says)
	}
}
