package inject

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"cartwheel/harness"
)

// A KernelSupport says which packet faults a machine supports.
type KernelSupport struct {
	Backend  string // of iptables: "nft" or "legacy"
	Loss     bool   // rules can drop a share of the packets
	Queue    bool   // rules can pass packets to a shaper
	Reset    bool   // see [CanResetConnections]; set only by backends that offer it
	QueueErr error  // why a shaper could not bind the queue
}

// DetectKernelSupport installs sample rules to find out which faults work, and leaves them in the
// namespace. A kernel may accept a queue rule but let no process read the queue, so bindQueue must
// test that with a shaper.
func DetectKernelSupport(ctx context.Context, run RunFunc, bindQueue func() error) (k KernelSupport, err error) {
	rules := func(f linkFaults) string {
		return renderInputRules([]peer{{node: "n2", address: netip.MustParseAddr("192.0.2.2")}},
			map[harness.NodeID]linkFaults{"n2": f})
	}

	accepts := func(f linkFaults) (bool, error) {
		_, err := run(ctx, rules(f), rulesCommand("apply", k.Backend)...)
		if _, ok := errors.AsType[*ExitError](err); ok {
			return false, nil
		}
		return err == nil, err
	}

	if k.Backend, err = installRules(ctx, run, rules(linkFaults{cuts: []string{"f1"}})); err != nil {
		return k, err
	}

	half := lossRule{"f1", lossMatches(harness.Shape{Loss: 0.5})[0]}
	if k.Loss, err = accepts(linkFaults{losses: []lossRule{half}}); err != nil {
		return k, err
	}
	if k.Queue, err = accepts(linkFaults{queued: true}); !k.Queue {
		return k, err
	}

	k.QueueErr = bindQueue()
	k.Queue = k.QueueErr == nil
	return k, nil
}

// Shapes lists the packet faults that the kernel supports.
func (k KernelSupport) Shapes() (supported []string) {
	for _, name := range harness.ShapeNames() {
		possible := k.Queue
		if slices.Contains(lossShapes, name) {
			possible = k.Loss
		} else if name == harness.ShapeReset {
			possible = k.Reset
		}
		if possible {
			supported = append(supported, name)
		}
	}
	return supported
}
