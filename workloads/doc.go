// Package workloads builds workloads from their descriptions.
//
// # Workloads for third-party stores
//
// A workload for third-party stores is a [Definition]: a generator and its checks. To add one,
// write a package in this folder, and add a line to workloads/kv/workload.go. bank_test.go and
// queue_test.go are complete examples. To test your own store without changing cartwheel, write a
// program instead (docs/reference/WORKLOAD-PROTOCOL.md). A definition provides these [Parts]:
//
//   - A generator. Its operations may have custom functions with JSON arguments, and no key or
//     several.
//   - Its checks, each with the properties that it verifies. The workload is refused for a store
//     whose consistency model has a property that no check verifies.
//   - Optionally FinalRead, the operation that reads a key at the end in place of a get.
//
// # Workloads for the reference store
//
// A workload for the reference store defines the operations of clients, the options of their
// requests, and the settings of the nodes. It is a row of [Presets] that overrides a base workload,
// as in workloads/cart/workload.go. "cartwheel targets cartwheel" lists all of them. Their names
// can be varied and combined:
//
//   - "cart.r1.w3.strict.blocking" overrides R, W, strict or sloppy quorums, and read repair
//     (async, blocking, none or sampled). Each part is optional, and the checkers stay the same.
//   - "cart-deleted+session.r2" runs several workloads concurrently, each with its own keys and
//     checkers. The nodes get the settings of all of them. Workloads without anti-entropy, and
//     session-library, can be combined only with workloads that have the same settings.
//
// One repair mechanism can mask bugs in another. Some workloads therefore disable anti-entropy, so
// that hinted handoff alone must deliver every write. Others also disable hints, which leaves read
// repair.
//
// An expected failure, such as register-weak, checks a guarantee that the store does not give in
// that configuration. Its run must be invalid, which tests the checkers.
package workloads
