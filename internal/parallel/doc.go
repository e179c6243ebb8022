// Package parallel calls a function for several items at once.
//
// The calls begin a nanosecond apart. That changes nothing in real time, and gives them a fixed order
// in the virtual time of a simulation, where the scheduler would otherwise choose one.
package parallel
