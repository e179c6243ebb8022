// Package layout assigns the services of a store to roles, such as gateway and storage, and derives
// a [harness.Layout] from them. Compose files and attached containers share these rules. The
// package does no input or output.
package layout
