// Package cartwheel runs Jepsen-style fault-injection tests from "go test". It checks whether a
// replicated store satisfies its consistency model.
//
// Give the addresses of the nodes and a function that opens a client. The result is a verdict, a
// report and the seed:
//
//	func TestMyStore(t *testing.T) {
//		cartwheel.Test(t, cartwheel.Run{
//			Name:     "mystore",
//			Cluster:  cartwheel.At(map[string]string{"n1": "127.0.0.1:7001", "n2": "127.0.0.1:7002"}),
//			Open:     func(ctx context.Context, node, address string) (cartwheel.Client, error) { ... },
//			Promises: cartwheel.Linearizable,
//		})
//	}
//
// Fault injection needs a cluster that controls the nodes. Embed the cluster of [At] in your own
// type, and add the methods of [harness.Pauser], [harness.Killer] or [harness.Partitioner].
// docs/guides/SCENARIOS.md#run-from-go-test explains the rest, and docs/ARCHITECTURE.md the
// structure of this repository.
package cartwheel
