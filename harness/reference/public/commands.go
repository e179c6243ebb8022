package public

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/storepb"
)

// commandTimeout limits all commands but two: a scrub yields to clients, and new zones move data.
const commandTimeout = 10 * time.Second

// A Node runs the commands of the target file on one node.
type Node struct {
	Address string
	// Dial reaches any node. Run does not close what it returns.
	Dial func(address string) (*client.Admin, error)
}

// NodeOver returns a node that is reached through existing connections, such as a simulation's.
func NodeOver(address string, connect func(address string) (grpc.ClientConnInterface, error)) Node {
	return Node{address, func(address string) (*client.Admin, error) {
		conn, err := connect(address)
		return client.NewAdmin(conn), err
	}}
}

// Run runs a command, whose words lack the program's name, and returns what it prints.
func (n Node) Run(ctx context.Context, words []string) (output string, err error) {
	limited, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()

	admin, err := n.Dial(n.Address)
	if err != nil {
		return "", err
	}
	view, err := admin.Members(limited)
	if err != nil {
		return "", err
	}

	switch name, args := words[0], words[1:]; {
	case name == "members":
		return listMembers(view), nil
	case name == "quiescent":
		return "", checkQuiescent(limited, admin)
	case name == "scrub":
		_, err := admin.Trees(ctx, true)
		return "checked the hash trees\n", err
	case name == "settled":
		return "", checkNoDataMoving(limited, admin, view)
	case name == "zones" && len(args) == 1:
		return "", setZones(ctx, admin, view, args[0])
	case name == "join" && len(args) == 2:
		member, err := n.Dial(args[0]) // only a member can change the members
		if err != nil {
			return "", err
		}
		join := client.Wish{Kind: client.WishJoin, Node: view.Node, Zone: &args[1]}
		return "", commitMemberChanges(limited, member, join)
	case name == "leave":
		return "", leave(limited, admin, view)
	case name == "remove" && len(args) == 1:
		return "", removeByForce(limited, admin, view, harness.NodeID(args[0]))
	}
	return "", fmt.Errorf("unknown command %q", words)
}

const removedState = "removed by force"

func listMembers(view client.Members) string {
	var list strings.Builder
	for _, m := range view.Nodes {
		if m.State != removedState {
			fmt.Fprintln(&list, m.ID)
		}
	}
	return list.String()
}

// StatusMethod is the gRPC method with which commands ask a node whether it has work left.
const StatusMethod = storepb.Admin_Status_FullMethodName

func checkQuiescent(ctx context.Context, admin *client.Admin) error {
	status, err := admin.Status(ctx)
	if err == nil && !status.Settled {
		err = fmt.Errorf("%d hints wait, or replicas have not been compared", status.Hints)
	}
	return err
}

func leave(ctx context.Context, admin *client.Admin, view client.Members) error {
	for _, m := range view.Nodes {
		if m.ID == view.Node && m.State != "leaving" {
			return commitMemberChanges(ctx, admin, client.Wish{Kind: client.WishLeave, Node: m.ID})
		}
	}
	return nil
}

func removeByForce(ctx context.Context, admin *client.Admin, view client.Members, machine harness.NodeID) error {
	for _, m := range view.Nodes {
		if harness.MachineOf(harness.NodeID(m.ID)) == machine && m.State != removedState {
			return commitMemberChanges(ctx, admin, client.Wish{Kind: client.WishForceRemove, Node: m.ID})
		}
	}
	return nil
}

// checkNoDataMoving returns an error while data moves.
func checkNoDataMoving(ctx context.Context, admin *client.Admin, view client.Members) error {
	moves, err := admin.Transfers(ctx)
	// A sweep collects tombstones and moves nothing. Under deletes one is nearly always live.
	changing := len(view.Live) == 0
	for i, v := range view.Live {
		changing = changing || i > 0 && v.Kind != "sweep"
	}
	if err == nil && (changing || moves.Held > 0) {
		err = errors.New("data is moving")
	}
	return err
}

// setZones puts members into the zones of a list such as "n1=a,n2=b", and waits until no
// data moves. The harness limits that time.
func setZones(ctx context.Context, admin *client.Admin, view client.Members, list string) error {
	if list == "" {
		return nil
	}

	var changes []client.Wish
	for pair := range strings.SplitSeq(list, ",") {
		node, zone, _ := strings.Cut(pair, "=")
		for _, m := range view.Nodes {
			if string(m.ID) == node && m.Zone != zone {
				set := client.Wish{Kind: client.WishSet, Node: m.ID, Zone: &zone}
				changes = append(changes, set)
			}
		}
	}

	if changes != nil {
		if err := commitMemberChanges(ctx, admin, changes...); err != nil {
			return err
		}
	}

	for tick := time.Tick(time.Second); ; <-tick {
		view, err := admin.Members(ctx)
		if err != nil || checkNoDataMoving(ctx, admin, view) == nil {
			return err
		}
	}
}

// commitMemberChanges makes changes of members, in place of any that an earlier attempt has staged.
func commitMemberChanges(ctx context.Context, admin *client.Admin, changes ...client.Wish) error {
	plan, err := admin.Plan(ctx)
	if err == nil && len(plan.Wishes) > 0 || errors.Is(err, store.ErrInvalid) {
		_, err = admin.Abort(ctx, plan.Number)
	}
	if err == nil {
		plan, err = admin.Stage(ctx, changes...)
	}
	if err == nil {
		_, err = admin.Commit(ctx, plan.Number)
	}
	return err
}
