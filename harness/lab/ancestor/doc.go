// Package ancestor shows why the store uses dots. It implements the vector clocks that preceded
// dots, and an experiment that counts what each of them loses:
//
//   - the paper's vector clock, exactly as described
//   - the same with counters that never repeat
//   - one vector for all siblings of a key, as in Riak before version 2
//   - clocks that drop old entries (section 4.4 of the paper)
//
// [Run] lets clients add items to one cart, without any fault. Every add is acknowledged and
// nothing is removed. So the clock is the only cause of a missing item, or of a read that returns
// a version together with its successor. Results depend only on the options and the random
// numbers. The store does not use this package.
package ancestor
