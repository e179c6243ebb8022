// Package evidence builds the table that shows an anomaly, and prints it. The terminal, the page,
// JUnit files and bug reports all show this table.
//
// A checker names the operations that prove an anomaly, and says in a sentence or two which rule
// they break. The table adds the facts that a reader needs to find the cause: the competing writes,
// the context of each write, the faults, and what each node showed in the end. The table states
// only what the history has, and no verdict depends on it.
package evidence
