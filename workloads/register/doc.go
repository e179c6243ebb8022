// Package register tests whether the store can be used as a linearizable register.
//
// Dynamo does not guarantee this in general. It holds under four conditions, which the workload
// meets:
//
//   - R + W > N with strict quorums, so that every read overlaps the last write (section 4.5 of
//     the paper)
//   - reads repair replicas before they answer, so that no later read returns an older value
//   - one writer for each key, who continues from its own last version, so that there are never
//     siblings
//   - no more writes to a key after an indeterminate put, because the next put could not
//     supersede a version that its writer has not seen
//
// Porcupine then checks each key.
//
// "register-one" is the same with R = 1 and W = N. Here a single owner that lacks a write is
// noticed, so use it while members change and data moves.
//
// "register-weak" is the same with R = W = 1 and no repair. It is expected to violate
// linearizability, which shows that the checker can fail.
package register
