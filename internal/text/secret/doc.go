// Package secret keeps passwords, tokens and keys out of what a run prints and stores.
//
// It finds secrets in settings and commands by their names and by the syntax around them. There it
// replaces each by a reference to an environment variable, ${CARTWHEEL_SECRET_NAME}, so that the
// run can be repeated. In free text, such as errors and logs, it replaces the values by "***".
//
// A [Set] is filled before a run. After that it is safe for concurrent use.
package secret
