// Command cartwheel-dev has tools for the development of cartwheel. It is not installed or packaged:
// run it in a checkout, with "go run ./harness/dev/cartwheel-dev".
//
// Tools that start runs or rebuild the harness are hidden commands of cartwheel instead, which
// "cartwheel --help-dev" lists.
package main
