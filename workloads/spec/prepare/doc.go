// Command prepare makes the images of the nodes and their hosts while the suites are still being
// compiled. It prints nothing: a run that finds no image tries again, and tells what is wrong.
package main
