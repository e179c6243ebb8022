//go:build ignore

// Data makes the data directories of a release, and says what must be read back from them.
// record.sh runs it among that release's source, so it has to keep to what every release offers:
// the client library.
//
//	go run data.go CARTWHEELD FOLDER
//
// FOLDER then has the directories of n1, n2 and n3, and values.json. Two owners a key, so a third
// node can stand in: n3 is stopped while writes go on, and n2 is killed, so that its log has to be
// read.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

const partitions = 16

// values is what the nodes hold. A test reads it, so its names stay.
type values struct {
	Partitions int                       `json:"partitions"`
	Members    map[string]string         `json:"members"` // addresses, as the disks know them
	Plain      map[string][]string       `json:"plain"`   // all siblings
	Deleted    []string                  `json:"deleted"` // a tombstone is all there is
	Revived    map[string][]string       `json:"revived"` // a tombstone beside a value
	Carts      map[string]map[string]int `json:"carts"`
	Sets       map[string][]string       `json:"sets"`
	Counters   map[string]int64          `json:"counters"`
	Registers  map[string]string         `json:"registers"`
	Expiring   map[string]string         `json:"expiring"` // for 50 years
	Expired    []string                  `json:"expired"`
	Late       map[string]string         `json:"late"`     // written while n3 was down
	Backup     string                    `json:"backup"`   // name; has nothing of Late
	Archive    string                    `json:"archive"`  // name; has the partition of Archived
	Archived   string                    `json:"archived"` // a key of Late
	Partition  int                       `json:"partition"`
}

type daemon struct {
	*exec.Cmd
	admin *client.Admin
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: data CARTWHEELD FOLDER")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	v, err := record(ctx, os.Args[1], os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	text, err := json.MarshalIndent(v, "", "\t")
	if err != nil {
		log.Fatal(err)
	}
	file := filepath.Join(os.Args[2], "values.json")
	if err := os.WriteFile(file, append(text, '\n'), 0o644); err != nil {
		log.Fatal(err)
	}
}

func record(ctx context.Context, binary, folder string) (*values, error) {
	v := &values{
		Partitions: partitions, Members: map[string]string{},
		Plain: map[string][]string{}, Revived: map[string][]string{}, Sets: map[string][]string{},
		Carts: map[string]map[string]int{}, Counters: map[string]int64{},
		Registers: map[string]string{}, Late: map[string]string{},
		Backup: "monday", Archive: "tuesday", Archived: "late:0",
	}
	var members, addresses []string
	for _, id := range []string{"n1", "n2", "n3"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		v.Members[id] = l.Addr().String()
		if err := l.Close(); err != nil {
			return nil, err
		}
		members, addresses = append(
			members,
			id+"="+v.Members[id],
		), append(
			addresses,
			v.Members[id],
		)
	}
	nodes := map[string]*daemon{}
	for id, address := range v.Members {
		cmd := exec.Command(
			binary,
			"--id",
			id,
			"--listen",
			address,
			"--members",
			strings.Join(members, ","),
			"--data",
			filepath.Join(folder, id),
			"--partitions",
			fmt.Sprint(partitions),
			"--replicas",
			"2",
			"--memtable-bytes",
			"8192",
			"--tombstone-interval",
			"0",
			"--log-level",
			"warn",
		)
		cmd.Stderr = os.Stderr
		if err := cmd.Start(); err != nil {
			return nil, err
		}
		defer cmd.Process.Kill()
		admin, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			return nil, err
		}
		nodes[id] = &daemon{cmd, admin}
	}
	for id, n := range nodes {
		for {
			if _, err := n.admin.Status(ctx); err == nil {
				break
			} else if ctx.Err() != nil {
				return nil, fmt.Errorf("%s does not begin: %w", id, err)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	c, err := client.Dial(client.Options{Addresses: addresses})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if err := write(ctx, c, v); err != nil {
		return nil, err
	}
	for id, n := range nodes {
		if _, _, err := n.admin.Backup(ctx, v.Backup); err != nil {
			return nil, fmt.Errorf("back up %s: %w", id, err)
		}
	}
	return v, late(ctx, c, nodes, v)
}

// write fills the cluster with one of each.
func write(ctx context.Context, c *client.Client, v *values) error {
	put := func(key, value string, past store.Context) error {
		_, err := c.Put(ctx, store.Key(key), []byte(value), past, store.WriteOptions{})
		return err
	}
	erase := func(key string) error {
		r, err := c.Get(ctx, store.Key(key), store.ReadOptions{})
		if err != nil {
			return err
		}
		_, err = c.Delete(ctx, store.Key(key), r.Context, store.WriteOptions{})
		return err
	}
	var errs []error
	do := func(err error) { errs = append(errs, err) }
	for i := range 60 {
		key := fmt.Sprintf("plain:%d", i)
		for n := range 1 + i%3 { // without a context, so they are concurrent
			value := fmt.Sprintf("value %d of %s", n, key)
			do(put(key, value, nil))
			v.Plain[key] = append(v.Plain[key], value)
		}
	}
	for i := range 10 {
		key := fmt.Sprintf("deleted:%d", i)
		do(put(key, "gone", nil))
		do(erase(key))
		v.Deleted = append(v.Deleted, key)
		key = fmt.Sprintf("revived:%d", i)
		do(put(key, "gone", nil))
		do(erase(key))
		do(put(key, "back", nil))
		v.Revived[key] = []string{"back"}
	}
	for i := range 5 {
		cart, set := c.Cart(
			store.Key(fmt.Sprint("cart:", i)),
		), c.Set(
			store.Key(fmt.Sprint("set:", i)),
		)
		counter, register := c.Counter(
			store.Key(fmt.Sprint("counter:", i)),
		), c.Register(
			store.Key(fmt.Sprint("register:", i)),
		)
		do(cart.Add(ctx, "milk", 1+i))
		do(cart.Add(ctx, "soap", 1))
		do(cart.Remove(ctx, "soap"))
		v.Carts[fmt.Sprint("cart:", i)] = map[string]int{"milk": 1 + i}
		do(set.Add(ctx, "a", "b", "c"))
		do(set.Remove(ctx, "b"))
		v.Sets[fmt.Sprint("set:", i)] = []string{"a", "c"}
		do(counter.Add(ctx, 7))
		do(counter.Add(ctx, -int64(i)))
		v.Counters[fmt.Sprint("counter:", i)] = 7 - int64(i)
		do(register.Set(ctx, []byte("first")))
		do(register.Set(ctx, []byte("last")))
		v.Registers[fmt.Sprint("register:", i)] = "last"
	}
	var o store.WriteOptions
	if ttl := reflect.ValueOf(&o).Elem().FieldByName("TTL"); ttl.IsValid() { // not in every release
		v.Expiring = map[string]string{}
		for i := range 10 {
			key := fmt.Sprint("expiring:", i)
			ttl.SetInt(int64(50 * 365 * 24 * time.Hour))
			_, err := c.Put(ctx, store.Key(key), []byte("still there"), nil, o)
			do(err)
			v.Expiring[key] = "still there"
			key = fmt.Sprint("expired:", i)
			ttl.SetInt(int64(time.Millisecond))
			_, err = c.Put(ctx, store.Key(key), []byte("gone"), nil, o)
			do(err)
			v.Expired = append(v.Expired, key)
		}
	}
	return first(errs)
}

// late stops n3, writes more, and ends the others: one in good order, one by SIGKILL.
func late(ctx context.Context, c *client.Client, nodes map[string]*daemon, v *values) error {
	if err := nodes["n3"].end(syscall.SIGTERM); err != nil {
		return err
	}
	for i := range 20 {
		key, value := fmt.Sprintf("late:%d", i), fmt.Sprintf("late %d", i)
		_, err := c.Put(ctx, store.Key(key), []byte(value), nil, store.WriteOptions{})
		if err != nil {
			return err
		}
		v.Late[key] = value
	}
	var hints uint64
	for _, id := range []string{"n1", "n2"} {
		stats, err := nodes[id].admin.HintStats(ctx)
		if err != nil {
			return err
		}
		for _, s := range stats {
			hints += s.Hints
		}
	}
	if hints == 0 {
		return fmt.Errorf("nobody keeps a hint for n3")
	}
	p := ring.PartitionOf(store.Key(v.Archived), partitions)
	v.Partition = int(p)
	for _, id := range []string{"n1", "n2"} {
		if _, err := nodes[id].admin.Archive(ctx, v.Archive, p); err != nil {
			fmt.Fprintf(os.Stderr, "%s archives nothing: %v\n", id, err) // it is no owner
		}
	}
	return first([]error{nodes["n2"].end(syscall.SIGKILL), nodes["n1"].end(syscall.SIGTERM)})
}

func (d *daemon) end(s syscall.Signal) error {
	if err := d.Process.Signal(s); err != nil {
		return err
	}
	if err := d.Wait(); err != nil && s != syscall.SIGKILL {
		return err
	}
	return nil
}

func first(errs []error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
