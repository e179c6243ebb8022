// Package git reads revisions of the user's repository with the git command. It may fetch commits,
// but it never changes the working tree, the index or a local branch.
package git
