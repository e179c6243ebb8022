// Package anomaly repeats published experiments with Dynamo-like stores.
//
// The expected outcome of each [Scenario] is known. Some lose data, for example under
// last-write-wins. Others must not, for example with siblings. Both are checked. The published
// numbers depend on the hardware of their time, so a scenario only gives a range. If an anomaly
// needs a particular bug, the scenario names a seeded one.
//
// The package defines the scenarios and checks their results. The command "cartwheel anomaly" runs
// them.
package anomaly
