// Package endtoend tests the installed command as users run it: in a directory outside the
// checkout, on small stores in Docker. It has only tests, which "make test NAME=end-to-end" runs.
// They need Linux and /usr/bin/python3.
package endtoend
