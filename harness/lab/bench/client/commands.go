package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// scrubTimeout is long, because a scrub yields to clients. Other commands have a limit of their own.
const scrubTimeout = 2 * time.Minute

// runNodeCommand runs one of the commands of reference.yaml on the node of this container.
func runNodeCommand(name string, args []string) (err error) {
	if name == "start" {
		return execStore(args)
	}

	address := "127.0.0.1:7070"
	if name == "join" && len(args) == 3 { // only a member can change the members
		address = args[1]
	}

	admin, err := client.DialAdmin(address, client.Options{Timeout: scrubTimeout})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	view, err := admin.Members(ctx)
	if err != nil {
		return err
	}

	switch {
	case name == "members":
		for _, m := range view.Nodes {
			if m.State != "removed by force" {
				fmt.Println(m.ID)
			}
		}
		return nil
	case name == "quiescent":
		status, err := admin.Status(ctx)
		if err == nil && !status.Settled {
			err = fmt.Errorf("%d hints wait, or replicas have not been compared", status.Hints)
		}
		return err
	case name == "scrub":
		if _, err := admin.Trees(context.WithoutCancel(ctx), true); err != nil {
			return err
		}
		fmt.Println("checked the hash trees")
		return nil
	case name == "settled":
		return checkNoDataMoving(ctx, admin, view)
	case name == "zones" && len(args) == 1:
		return setZones(ctx, admin, view, args[0])
	case name == "join" && len(args) == 3:
		id, err := joiningNodeID(args[0])
		if err != nil {
			return err
		}
		return commitMemberChanges(ctx, admin,
			client.Wish{Kind: client.WishJoin, Node: store.NodeID(id), Zone: &args[2]})
	case name == "leave":
		for _, m := range view.Nodes {
			if m.ID == view.Node && m.State != "leaving" {
				return commitMemberChanges(ctx, admin, client.Wish{Kind: client.WishLeave, Node: m.ID})
			}
		}
		return nil
	case name == "remove" && len(args) == 1:
		for _, m := range view.Nodes {
			if strings.HasPrefix(string(m.ID)+".", args[0]+".") && m.State != "removed by force" {
				return commitMemberChanges(ctx, admin, client.Wish{Kind: client.WishForceRemove, Node: m.ID})
			}
		}
		return nil
	}
	return fmt.Errorf("unknown command %s %q", name, args)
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

	ctx = context.WithoutCancel(ctx)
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

// execStore becomes the store. The arguments are the node's name and the store's flags.
func execStore(args []string) (err error) {
	if len(args) == 0 {
		return errors.New("start needs the name of the node")
	}
	id := args[0]
	if slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, "--join=") }) {
		if id, err = joiningNodeID(id); err != nil {
			return err
		}
	}
	return syscall.Exec("/cartwheeld", append([]string{"cartwheeld", "--id=" + id}, args[1:]...), os.Environ())
}

// joiningNodeID returns the ID of a node that joins. The store never accepts an ID twice, so each
// new disk gets another. It is kept as the name of a directory, which disk faults do not damage.
func joiningNodeID(name string) (string, error) {
	if found, _ := filepath.Glob("/data/" + name + ".*"); len(found) > 0 {
		return filepath.Base(found[0]), nil
	}
	id := name + "." + strings.ToLower(rand.Text()[:6])
	data, err := os.Open("/data")
	if err != nil {
		return "", err
	}
	return id, errors.Join(os.Mkdir("/data/"+id, 0o755), data.Sync(), data.Close())
}
