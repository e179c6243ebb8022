// Package report presents a run as one web page, and as text for a terminal or a log.
//
// [Write] makes index.html, a single file that loads nothing from the network. It has the verdict,
// a timeline with the faults, and then the findings. Anomalies of one kind are grouped. Each
// example has an explanation, a diagram of its operations over time and, for a store with contexts,
// the causal graph of the key's writes. A simulated run also shows the messages around the first
// anomaly. Plots and tables follow. [WriteText] prints the same in plain lines, and [Handler]
// serves a results folder with an index of its runs.
//
// The package checks nothing: verdicts, explanations and evidence come from the [harness.Result],
// and the history is only counted and drawn. Functions are safe for concurrent use and change
// neither the result nor the history.
package report
