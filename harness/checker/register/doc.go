// Package register checks that each key is a linearizable register, or measures how far it is from
// one.
//
// When values are unique, a read identifies the write that it saw. [Zones] compares the intervals
// in which the register must have held each value. [Linearizable] also asks Porcupine to search for
// an order. [Register] also accepts histories in which values repeat, for which it uses its own
// search, specialised for registers (order.go). [Staleness] measures the distance from
// linearizability. For stores with weaker guarantees, [LastValue] and [TimedSessions] use only
// real-time order.
//
// Registers follow Herlihy and Wing (TOPLAS 1990), zones Gibbons and Korach (SIAM J. Comput.
// 1997).
package register
