// Package anomalykind has the table of the kinds of anomaly: their display names, their severity,
// and what other packages need to know about each. The ids stay in JSON, flags and the names of
// failures. A kind that the table lacks, such as one of a user's own checker, is shown by its id.
package anomalykind
