package metrics

import "strings"

// counterHelp has the help texts of a node's counters, by their names without a unit of time.
var counterHelp = map[string]string{
	"coordinator_gets":         "Gets coordinated by this node.",
	"coordinator_writes":       "Writes coordinated by this node.",
	"coordinator_forwarded":    "Writes forwarded to a node that holds the key.",
	"coordinator_failed":       "Requests that did not reach a quorum.",
	"coordinator_degraded":     "Requests whose quorum included fallback nodes.",
	"coordinator_refused":      "Requests rejected because too many were in flight.",
	"coordinator_hinted":       "Writes stored as hints on a fallback node.",
	"coordinator_unsatisfied":  "Reads that could not satisfy their session.",
	"coordinator_read_repairs": "Stale replicas found by reads.",
	"coordinator_hedged":       "Reads with repair=sampled that had to ask the remaining owners.",

	"peer_calls_wasted": "Calls to peers that had not answered the last four.",
	"protocol_refused":  "Calls refused because of the caller's protocol versions.",
	"detector_probes":   "Probes of unresponsive peers.",
	"detector_downs":    "Times that a peer was marked down.",
	"detector_ups":      "Times that a peer was marked up again.",
	"detector_stalls":   "Times that this process was paused.",

	"hints_held":          "Hints waiting for a node that is down.",
	"hint_bytes_held":     "Bytes of the hints waiting for a node that is down.",
	"hints_refused":       "Hints rejected for lack of space; they did not count toward W.",
	"hints_delivered":     "Hints that were acknowledged.",
	"hints_failed":        "Deliveries of hints that will be retried.",
	"hints_rerouted":      "Hints sent to the current owners after a membership change.",
	"hints_kept":          "Hints that changed during delivery and will be sent again.",
	"hints_set_back":      "Delivery rounds that failed and restarted at the lowest rate.",
	"hints_astray":        "Hints dropped although an owner of their key had not acknowledged them.",
	"hints_at_once":       "The most hints in flight to one node at a time.",
	"hints_at_once_limit": "The limit of the hints in flight to one node.",

	"repair_repaired":      "Stale replicas found by anti-entropy.",
	"repair_rounds":        "Anti-entropy rounds that were completed.",
	"repair_broken":        "Anti-entropy rounds that were interrupted.",
	"repair_capped":        "Anti-entropy rounds that stopped at the key limit.",
	"repair_compared":      "Keys listed in anti-entropy rounds.",
	"repair_same":          "The most repairs of the same difference in a row.",
	"repair_checks":        "Checks of the node's Merkle trees against its records.",
	"repair_checks_broken": "Checks of a partition's records that ended early.",
	"tree_drift":           "Wrong leaves and sums of Merkle trees, all of which were corrected.",

	"storage_changes":         "Changes to records and hints.",
	"storage_amnesia":         "Times that the node received events of its own that it had forgotten.",
	"storage_damaged":         "Reads of corrupted records.",
	"storage_set_aside":       "Corrupted records that are quarantined and not yet restored.",
	"storage_restored":        "Corrupted records restored from other owners.",
	"storage_tables_damaged":  "Tables on disk that turned out to be corrupted.",
	"storage_partitions_lost": "Partitions with corrupted files that are not yet restored from other owners.",

	"tombstones_held":      "Tombstones, and records with entries to prune, that await collection.",
	"tombstones_confirmed": "Tombstones that all owners have.",
	"tombstones_collected": "Tombstones that were removed.",
	"tombstones_looks":     "Complete scans after which nothing awaited collection.",
	"actors_pruned":        "Entries that this node pruned from version vectors.",

	"membership_steps":      "Steps of membership changes.",
	"membership_failed":     "Steps of membership changes that will be retried.",
	"transfer_copied":       "Records copied by new owners.",
	"transfer_copied_bytes": "Bytes copied by new owners.",
	"transfer_handed_over":  "Records that old owners handed over late.",
	"transfer_dropped":      "Records that old owners dropped.",
	"transfer_damaged":      "Records that the other node of a transfer could not read.",

	"gossip_rounds":  "Gossip exchanges that were answered.",
	"gossip_failed":  "Gossip exchanges that were not answered.",
	"gossip_told":    "Layout histories that were sent.",
	"gossip_heard":   "Layout histories that were received.",
	"gossip_damaged": "Layout histories that were unreadable.",
	"gossip_forked":  "Nodes that belong to another cluster.",

	"admission_slices_per_second": "The current limit of background work; 4096 means unlimited.",
	"admission_foreground_p99":    "The client latency from which the limit of background work was derived.",
	"admission_stalls":            "Write stalls of a storage engine.",
	"admission_cuts":              "Times that the limit of background work was lowered.",
	"admission_unpaid":            "Deliveries that waited 250 ms and then proceeded without a slice.",
	"admission_granted_late":      "Slices granted after client requests had missed the target for two seconds.",
	"admission_granted_beyond":    "Late slices that exceeded the permitted rate, which should be 0.",
}

// backgroundWork names the kinds of work that admission control throttles. Each has two counters.
var backgroundWork = map[string]string{
	"arrival":  "data that other nodes deliver",
	"hint":     "hinted handoff",
	"transfer": "transfers",
	"repair":   "anti-entropy",
	"rebuild":  "Merkle tree checks",
	"reap":     "tombstone scans",
}

// helpFor takes the name of a counter without a unit of time.
func helpFor(counter string) string {
	if kind, _ := strings.CutPrefix(counter, "admission_granted_"); backgroundWork[kind] != "" {
		return "Slices granted to " + backgroundWork[kind] + "."
	}
	if kind, _ := strings.CutPrefix(counter, "admission_waited_"); backgroundWork[kind] != "" {
		return "Time spent waiting for slices for " + backgroundWork[kind] + "."
	}
	return counterHelp[counter]
}
