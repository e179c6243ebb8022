// Package baseline builds the store with which a hunt compares the build under test: a Git
// revision of the user's project, an image, a version, or the same store with other settings.
//
// A revision is checked out into a temporary directory. It runs with its own target file, compose
// files and client, because a commit may change the store's flags or its API together with those
// files. So the baseline is also checked for its own claims. Workload programs and fault scripts
// are part of the test, and always come from the working tree.
//
// The directory has its own .git, and a commit that a shallow clone lacks is fetched from origin.
// Its build gets its own cache mounts in a Dockerfile, and its own Cargo directories in the command
// rebuild. A hunt warns below its verdict if the code differs but the nodes run the same programs.
//
// A revision borrows from the working tree what it lacks in order to be tested, such as a target
// file that was added later, a compiled client, or a library beside the repository. It never
// borrows the store's code: a baseline that ran the new code would hide every regression. [Prepare]
// refuses a revision if the nodes would run a binary or an image that does not come from that
// revision.
package baseline
