// Package role selects the nodes of a fault from a key's preference list, for any store.
package role
