// Package detector is the failure detector: it decides which peers this node considers up.
//
// Each node decides locally, from its own requests, and does not share the result (Dynamo paper,
// section 4.8.3). A peer is down after several consecutive failed requests. It is up again only
// when a request from this node succeeds: a request from the peer shows only that the other
// direction works. The detector probes peers that are down, suspected or idle. A peer that answers
// that its disk accepts no writes is down too, but reads may still go to it.
//
// A node that was paused finds that all its requests have timed out. Failures around such a stall
// do not count against its peers. (The idea is local health, from Dadgar, Phillips and Currey,
// "Lifeguard: Local Health Awareness for More Accurate Failure Detection", 2018.)
//
// A [Detector] is safe for concurrent use. A pure state machine makes its decisions.
package detector
