// Package availability checks that the store served every request that it was able to, and
// acknowledged no strict request without a quorum of owners.
//
// It counts the outcomes of operations during and outside of faults. Given a run's plan, it also
// models which requests must be served: package timeline reports which nodes a node could reach,
// and the plan how many nodes a request needs (section 4.6 of the Dynamo paper).
//
// # Example
//
// A simulated run has five nodes and sloppy quorums with W = 2. From 10 s to 30 s, a partition
// separates n1 and n2 from the others. Two puts fail:
//
//	at 11 s: put x, sent to n1
//	at 20 s: put y, sent to n1
//
// First, the checker asks whether the nodes had time to detect the last change. The put of x came
// only a second after the partition began, so its failure is counted but allowed. For the put of
// y, it next works out who could have coordinated it: n1 or n2. Each of them reaches two nodes,
// itself included, which is enough for W = 2. So the put had to succeed, and it is reported as
// [Unavailable].
//
// With W = 3, both failures would be allowed. With strict quorums the reverse check also applies:
// if y's owners are n1, n3 and n4, then an acknowledgement of its put is [AckedWithoutQuorum],
// because only one owner was reachable.
package availability
