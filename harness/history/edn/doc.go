// Package edn reads and writes histories in Jepsen's format, EDN. With it, Knossos and Elle can
// check our histories, and our checkers can check theirs.
//
// It supports the functions :read, :write, :cas, :add (or :broadcast) and :append, and transactions
// with a single micro-operation. They may use one key or independent keys, whose values are
// [key value] pairs. Each operation is a map. The maps may be enclosed in a vector.
// docs/HISTORY.md explains how values are converted.
package edn
