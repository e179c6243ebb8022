// Command archive writes a folder to standard output as a reproducible tar.gz file:
//
//	archive FOLDER PREFIX
//
// PREFIX replaces FOLDER in the names. Entries are sorted and belong to root, and their modes do
// not depend on the umask. The options that make tar do this differ between Linux and macOS.
package main
