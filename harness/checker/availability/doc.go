// Package availability checks that the store served every request that it was able to, and
// acknowledged no strict request without a quorum of owners.
//
// It counts the outcomes of operations during and outside of faults. Given a run's plan, it also
// models which requests must be served: package timeline reports which nodes a node could reach,
// and the plan how many nodes a request needs (section 4.6 of the Dynamo paper).
package availability
