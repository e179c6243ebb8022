// Package plaintext keeps text from outside (keys, values, names, errors, the output of other
// programs) from acting on whatever displays it.
//
// It replaces three things by escapes such as \u001b: control characters, which terminals execute;
// invisible formatting characters, which hide or reorder text; and the markers by which CI systems
// recognize a command in a job's log. The escapes are JSON's, so JSON text stays valid and keeps
// its meaning. Escaping twice changes nothing. The result is for display and cannot be reversed.
package plaintext
