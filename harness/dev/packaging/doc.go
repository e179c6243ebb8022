// Package packaging has the scripts that install cartwheel and build its archives, packages and
// container image. Its test installs cartwheel in each way and runs it.
package packaging
