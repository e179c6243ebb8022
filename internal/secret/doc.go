// Package secret keeps passwords, tokens and keys out of what a run prints and stores.
//
// It finds secrets in settings and commands by their names and by the syntax around them. There it
// replaces each by a reference to an environment variable, ${CARTWHEEL_SECRET_NAME}, so that the
// run can be repeated. If the end of a secret is ambiguous, the longer reading is taken: resolving
// the reference restores the text either way.
//
// In free text, such as errors and logs, it replaces known secrets by "***", also where a program
// has escaped, unquoted or encoded them. It also replaces unknown ones that have the syntax of a
// secret. Mask a text where it enters the run, before shortening it or joining its lines: a secret
// that was cut in two is not recognized.
//
// A [Set] is filled before a run. After that it is safe for concurrent use.
package secret
