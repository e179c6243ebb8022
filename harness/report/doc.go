// Package report writes the reports of runs and searches: web pages, text, JUnit XML and Markdown.
//
// The code is in internal/report. [WriteStore] needs package target, which links every built-in
// store, and package cartwheel must be able to write a report without them.
package report
