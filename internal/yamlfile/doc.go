// Package yamlfile reads the YAML files that users write: target files and the daemon's
// configuration.
//
// A scalar keeps its text, so 1.10 and 0755 never pass through a number. A file is one document, in
// UTF-8 or in UTF-16 with a byte order mark, with any line ends. Whatever would be dropped or
// guessed is an error that names the line: a second document, a duplicate or unknown name, an
// unknown tag. Size, depth and the expansion of aliases are limited (docs/reference/COMMANDS.md).
package yamlfile
