// Package transaction has the transactional workloads for third-party stores: lists and registers
// that package isolation checks, and a bank. docs/reference/TRANSACTIONS.md describes them.
//
// An isolation model does not say when a commit becomes visible, unless it is strict
// serializability. Under the other models these workloads therefore also wait for the final reads
// to converge, and check that no committed write was lost.
package transaction
