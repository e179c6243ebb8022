// Command prepare builds the nodes' image "host" or "store" while the suites are still being
// compiled. It prints nothing: a run that finds no image tries again, and reports what is wrong.
package main
