// Package label has the display names of checkers, and words their findings. The checkers' ids stay
// in JSON, flags and the names of JUnit test cases; terminal output, reports and the reasons for a
// verdict use the display names. An id without a display name, such as that of a user's own checker,
// is shown as it is.
package label
