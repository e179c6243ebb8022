// Package scenario has the calls of a script that tests a store step by step, and ends a script
// that fails, blocks or is interrupted. It needs no test framework, so that the command can run the
// scripts that it exports. Users reach it through cartwheel/workloads/spec/scenario.
//
// A script may call it from several goroutines, and must wait for them before it returns. A
// goroutine whose step has failed ends with [runtime.Goexit].
package scenario
