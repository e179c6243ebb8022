package launch_test

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

func TestStoreToleratesArbitraryClientsAndOperators(t *testing.T) {
	for _, faults := range []string{
		"operator=rotate,kill", "operator=misuse+backup", "membership=rivals", "membership=abort",
		"membership=move",
	} {
		res, err := run(t.Context(), suite.Config{
			Cluster: "sim-grpc", Workload: "anything", Nemesis: faults, Seed: 1, Rate: 10,
			Time: 20 * time.Second,
		}, launch.Env{})
		if err != nil || res.Verdict != harness.Valid {
			t.Errorf("%s: %v, %v; want a valid run", faults, res.Reasons, err)
		}
	}
}

// Each mix of faults has led to a false alarm, at the moment that its key names.
func TestCorrectStorePassesMixesOfFaults(t *testing.T) {
	for moment, k := range map[string]suite.Config{
		"a newer layout ends a paused transfer": {
			Seed: 5105, Workload: "anything",
			Nemesis: "pause=coordinator+one,clock,membership=rebuild+abort",
		},
		"a restarted node reports its status during its first request": {
			Seed: 6643, Workload: "anything+cart",
			Nemesis: "partition,packet=slow,clock,disk,operator",
		},
		"anti-entropy writes a key that the peer lacks, while a hint of it is under way": {
			Seed: 5566, Workload: "anything",
			Nemesis: "pause=one+coordinator+majority,packet,clock=freeze+bump,operator",
		},
		"only the member that is replaced knows of that, when it is to be removed by force": {
			Seed: 6453, Workload: "anything+library+cart-routed.r1.w3.strict.none",
			Nemesis: "partition=minority+flapping,pause=preference-list,kill,clock,disk,membership=evict",
		},
	} {
		k.Cluster, k.Rate, k.Vary = "sim", 15, true
		if res, err := run(t.Context(), k, launch.Env{}); err != nil || res.Verdict != harness.Valid {
			t.Errorf("%s: %v, %v; want a valid run", moment, res.Reasons, err)
		}
	}
}

// In this seed, n1 accepts the replacement of n3, and returns to a backup before n3 is removed by force.
func TestReplacementSurvivesRestoreOfNodeThatAcceptedIt(t *testing.T) {
	res, err := run(t.Context(), suite.Config{
		Cluster: "sim", Seed: 4586, Workload: "cart-deleted", Rate: 15, Time: 10 * time.Second, Vary: true,
		Nemesis: "disk=rollback+wipe+backup+no-database+bad-manifest+full-all,partition,membership",
	}, launch.Env{})

	// The run is too short for one of the workload's required events.
	if err != nil || res.Verdict != harness.Valid && !res.Thin {
		t.Errorf("%v, %v; want no anomaly, and only verified faults", res.Reasons, err)
	}
}
