// Command prepare makes the image "host" or "store" of the nodes while the suites are still being
// compiled. It prints nothing: a run that finds no image tries again, and reports what is wrong.
package main
