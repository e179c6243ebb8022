// Package evidence builds the table that shows an anomaly, and prints it. The terminal, the page,
// JUnit files and bug reports all show this table.
//
// A checker names the operations that prove an anomaly, and says in a sentence or two which rule
// they break. The table adds the facts that a reader needs to find the cause: the competing writes,
// the context of each write, the faults, and what each node showed in the end. The table states
// only what the history has, and no verdict depends on it.
//
// To find the cause of a lost write in a store with siblings, look between the last result that has
// the write and the first that lacks it. A write there that had read the lost one would make the
// loss legal. Faults before the write can matter too, because their effects can outlast them.
package evidence
