// Package label has the display names of checkers and of kinds of anomalies. Their ids stay in
// JSON, flags and the names of JUnit test cases; terminal output, reports and the reasons for a
// verdict use these names. An id without a display name, such as that of a user's own checker, is
// shown as it is.
package label
