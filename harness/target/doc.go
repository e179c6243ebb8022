// Package target reads target files, which describe third-party stores.
//
// A [Store] holds everything that the harness needs to know: how to start nodes in containers, how
// clients talk to them, the store's consistency model, and its settings. No other code depends on a
// particular store. [Named] returns a built-in store, or the one in a user's file.
//
// Clients use a [thirdparty.Protocol]: the user's client program, or a built-in protocol from the
// folder client. Each call makes one attempt, as for every [harness.Client]. The harness cannot
// read the replicas of such a store, so at the end of a run it reads every key through a client of
// each node.
//
// # Details of target files
//
// docs/reference/TARGET-FILES.md lists the fields.
//
// With "direct", clients connect to the container's own address if it is reachable and HTTP_PROXY
// is not set. Through Docker's proxy, a write to a dead node is indeterminate.
//
// "module" can also name a published Go program as "PACKAGE@VERSION", which is built once, with the
// build tag "http2legacy", without which Go 1.27 cannot build some releases. With "packages", the
// version may be left out.
//
// These features of compose files work too:
//
//   - YAML's anchors and merge keys ("<<") are resolved. Fields that begin with "x-" are ignored.
//   - A name without a value in "environment" takes its value from the user's environment.
//   - "${NAME}", "${NAME:-default}" and "${NAME:?message}" are filled in from that environment in
//     the fields "image", "user", "port" and "environment". "$${" is a literal "${".
//   - "entrypoint: []" removes the image's entry point.
//   - "ready" may have the form of a health check: "[CMD-SHELL, ...]" or "[CMD, ...]".
//   - Durations may be given in days and weeks, such as "10d".
//
// A failing "once" command is retried until a minute after all nodes have opened their port. It
// does not run again when a node joins. The run gives up early on a node that keeps exiting for a
// minute, or that fails every read without saying that it is starting. With --nodes-at, the
// processes that commands leave behind are killed when the run ends.
//
// Of a hook, "repair" uses only "run" and "prints". A program without arguments needs its path, as
// in /bin/repair. If keys still differ after half of "settle", and each of them has an
// indeterminate write, the repair command runs once more, because these writes may have arrived
// late.
//
// The command "leader" runs on all nodes, and the node that is named most often is the leader. If
// no node leads, or all of them do, a hunt aims no fault at a leader.
//
// New nodes get the next numbers, and a node that joins again keeps its name and address.
//
// In "damage.files", a pattern without a slash matches the file's name. A pattern with a slash
// matches the path within "data", and its * also matches slashes.
//
// If a file has both "packages" and "module", Debian's package is used unless the version that is
// asked for differs from Debian's. For a module, "etcd:3.5" means the newest 3.5 at the time of the
// first build.
package target
