// Package guide tests the pages of docs/store/guide: it runs the commands that they show and
// compares the output.
package guide
