// Package admin defines the types in which a node reports its state, members, Merkle trees and
// copies of keys to operators. The node's packages fill them in and package client returns them,
// so that a client links none of a node's code.
package admin
