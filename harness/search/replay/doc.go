// Package replay repeats stored runs and regression tests, and shrinks a run that has failed.
//
// [Run] is "cartwheel replay", and [Shrink] is "cartwheel shrink". Both read the test that a run
// has left in its folder, and start their runs through package launch.
package replay
