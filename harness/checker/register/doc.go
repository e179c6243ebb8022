// Package register checks that each key is a linearizable register, or measures how far it is from
// one.
//
// When values are unique, a read identifies the write that it saw. [Zones] compares the intervals
// in which the register must have held each value. [Linearizable] also asks Porcupine to search for
// an order. [Register] also accepts histories in which values repeat, for which it uses its own
// search, specialised for registers (order.go). [Staleness] measures the distance from
// linearizability. Package property has the checkers for stores with weaker guarantees.
//
// [Limits] bound the memory of all these searches.
//
// Registers follow Herlihy and Wing (TOPLAS 1990), zones Gibbons and Korach (SIAM J. Comput.
// 1997).
//
// # Example
//
// Four operations on one key, with their start and end times:
//
//	put a            0 to 1
//	put b            2 to 6
//	get, returns b   3 to 4
//	get, returns a   5 to 7
//
// First, [Zones] groups each write with the reads of its value. For each group it notes the
// earliest end and the latest start: 1 and 5 for a, 4 and 3 for b. Next, it compares the groups.
// An operation on a ended (at 1) before one on b started (at 3), so the register held a before b.
// But an operation on b also ended (at 4) before one on a started (at 5), so it held b before a.
// Each value was written only once, so both cannot be true, and the history is not linearizable.
// Without the first get it would be, since put b could take effect as late as 6.
//
// [Staleness] finds the same history 2-atomic, because the last get is only one version behind.
package register
