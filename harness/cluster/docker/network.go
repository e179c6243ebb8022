package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"

	"cartwheel/internal/ctxtime"
)

const (
	subnetAttemptsMax      = 12 // how many free subnets are tried before giving up
	firstNodeAddressOffset = 11 // node i has the subnet's address firstNodeAddressOffset+i; the gateway has 1
)

// nthSubnet returns the i-th subnet that runs can use, starting at 10.213.0.0/24.
func nthSubnet(i int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 213, byte(i), 0}), 24)
}

// hostAddress returns the address of the i-th node in a subnet.
func hostAddress(s netip.Prefix, i int) netip.Addr {
	a := s.Addr().As4()
	a[3] = byte(firstNodeAddressOffset + i)
	return netip.AddrFrom4(a)
}

// freeSubnets returns the subnets that overlap none in use. The order depends on the seed, so
// that concurrent runs rarely choose the same subnet.
func freeSubnets(seed string, used []netip.Prefix) []netip.Prefix {
	h := fnv.New32a()
	_, _ = h.Write([]byte(seed)) // a hash never fails
	start := int(h.Sum32() % 256)
	var free []netip.Prefix
next:
	for i := range 256 {
		s := nthSubnet((start + i) % 256)
		for _, u := range used {
			if s.Overlaps(u) {
				continue next
			}
		}
		free = append(free, s)
	}
	return free
}

// createNetwork creates the run's network and returns its ID and subnet. Another run may take a
// subnet after we list them, and the engine's error for that varies by version. So after any error
// it lists the subnets again and tries the next. If a fixed subnet is given, it takes only that.
// seed is [Options.Network].
func createNetwork(
	ctx context.Context, cli *client.Client, run, seed string, labels map[string]string, fixed netip.Prefix,
) (string, netip.Prefix, error) {
	var refusals []error
	for attempt := range subnetAttemptsMax {
		used, err := usedSubnets(ctx, cli)
		if err != nil {
			return "", netip.Prefix{}, fmt.Errorf("network: %w", err)
		}

		free := freeSubnets(cmp.Or(seed, run), used)
		if fixed.IsValid() {
			if slices.ContainsFunc(used, fixed.Overlaps) {
				return "", fixed, fmt.Errorf("network: the fixed addresses need %s, which is in use: "+
					"stop the project or the run that has it, or remove ipv4_address from the file", fixed)
			}
			free = slices.Repeat([]netip.Prefix{fixed}, subnetAttemptsMax)
		}

		if len(free) <= attempt {
			refusals = append(refusals,
				errors.New("no subnet of 10.213.0.0/16 is free: remove networks, for example by 'cartwheel clean'"))
			break
		}

		s := free[attempt]
		options := network.CreateOptions{
			Driver:     "bridge",
			EnableIPv6: new(false), // whatever the engine's default-network-opts say
			IPAM: &network.IPAM{
				Driver: "default",
				Config: []network.IPAMConfig{{
					Subnet:  s.String(),
					Gateway: s.Addr().Next().String(),
				}},
			},
			Labels: labels,
		}

		var id string
		err = callWithoutCancel(ctx, func(ctx context.Context) error {
			created, err := cli.NetworkCreate(ctx, "cartwheel-"+run, options)
			id = created.ID
			return err
		})
		if err == nil {
			return id, s, nil
		}

		refusals = append(refusals, fmt.Errorf("%s: %w", s, err))
		if ctx.Err() != nil || client.IsErrConnectionFailed(err) {
			break
		}
		if !ctxtime.Sleep(ctx, 20*time.Millisecond) {
			break
		}
	}
	return "", netip.Prefix{}, fmt.Errorf("network: %w", errors.Join(refusals...))
}

// usedSubnets returns the subnets of the engine's networks and of this machine's interfaces. The
// engine does not check the interfaces when it is given an explicit subnet.
func usedSubnets(ctx context.Context, cli *client.Client) ([]netip.Prefix, error) {
	networks, err := cli.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list networks: %w", err)
	}

	var used []netip.Prefix
	for _, n := range networks {
		for _, c := range n.IPAM.Config {
			if p, err := netip.ParsePrefix(c.Subnet); err == nil {
				used = append(used, p.Masked())
			}
		}
	}

	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list interfaces: %w", err)
	}

	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			used = append(used, p.Masked())
		}
	}
	return used, nil
}

// callWithoutCancel makes an engine call that creates something, and does not let ctx cancel it. A
// canceled call could still create the object after clean-up has run. If ctx is already done, the
// call is not made.
func callWithoutCancel(ctx context.Context, f func(context.Context) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	detachedCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
	defer cancel()
	return f(detachedCtx)
}
