// Command prepare builds the image of the nodes' hosts while the suites are still being
// compiled. A missing Docker Engine is no error, because the suites may then be simulated.
package main
