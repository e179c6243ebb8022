// Package child runs a linearizability search in a child process, where the operating system
// enforces its time and memory budget.
//
// The search is exponential in the worst case, and Porcupine has no memory limit. The checker
// estimates the memory that a search needs; if the estimate is wrong, only the child dies. The
// result is then unknown, with the reason. A child exits when its parent does, because its input
// ends.
//
// [Process.Search] is the parent's side, and is safe for concurrent use. [Serve] is the child's
// side, and is called once per process.
package child
