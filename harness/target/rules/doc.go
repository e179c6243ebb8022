// Package rules is the conformance test for client programs: it checks that they follow the
// protocol of package bridge.
//
// [Claims.Try] uses a live node, and reports one rule after the other. It uses new keys and deletes
// them at the end.
//
// The worst mistake of a client is to report success or failure for an indeterminate write. To
// detect it, Try puts a proxy between the client and the node. The proxy forwards a write to the
// store, but withholds the response.
package rules
