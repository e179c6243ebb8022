// Package optional names the optional methods of clusters, targets, clients, nemeses and checkers
// that only cartwheel's own code implements.
//
// A caller finds such a method by a type assertion, and does without it if the assertion fails. A
// renamed method would thus switch its feature off in silence. So each implementation declares
//
//	var _ optional.ConnectionRenewer = (*storeTarget)(nil)
//
// The capabilities that users implement are in package harness.
package optional
