package bench

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// TestBenchBuilds implements 'make bench NAME=builds'. It starts one cluster for each of several
// comma-separated command lines and loads them in alternation. Interleaving makes builds
// comparable on a machine whose speed varies from minute to minute.
func TestBenchBuilds(t *testing.T) {
	const rounds = 10
	commands := os.Getenv("CARTWHEEL_BENCH_BUILDS")
	if commands == "" {
		t.Skip("'make bench NAME=builds' runs it")
	}

	t.Chdir("../../..") // the paths in the commands are relative to the module's root
	each := loadDuration(t, 10*time.Second) / rounds
	var puts, gets []*measurement
	for command := range strings.SplitSeq(commands, ",") {
		words := strings.Fields(command)
		if len(words) == 0 {
			t.Fatalf("BUILDS is %q, want command lines of daemons with commas between them", commands)
		}
		b, r, end := startBench(t, StartUntuned, words[0], peerClients, 100, each, words[1:]...)
		defer end()
		puts, gets = append(puts, newMeasurement(b.cluster.CPU, r.Put)),
			append(gets, newMeasurement(b.cluster.CPU, r.Get))
	}

	b := bench{t: t, each: each}
	for round := range rounds {
		for i := range puts { // rotate which build goes first
			i = (i + round) % len(puts)
			b.runRound(puts[i])
			b.runRound(gets[i])
		}
	}

	for i := range puts {
		suffix := fmt.Sprintf("_build%d", i+1)
		puts[i].print("put", suffix)
		printFigure("put_over_build1"+suffix, puts[i].load.Rate()/puts[0].load.Rate(), "1")
		gets[i].print("get", suffix)
		printFigure("get_over_build1"+suffix, gets[i].load.Rate()/gets[0].load.Rate(), "1")
	}
}
