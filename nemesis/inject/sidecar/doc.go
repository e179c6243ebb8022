// Package sidecar has the commands of the program shaper, which runs in a node's sidecars. The
// program cartwheel links them too, so that it can take the shaper's place in an image if it was
// installed without it.
package sidecar
