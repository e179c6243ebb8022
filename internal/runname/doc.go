// Package runname names runs, so that their containers, networks and locks do not collide.
package runname
