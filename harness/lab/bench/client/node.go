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

	"cartwheel/harness/reference/public"
	"cartwheel/store/client"
)

// adminTimeout is long enough for a scrub.
const adminTimeout = 2 * time.Minute

// runNodeCommand runs one of the commands of reference.yaml on the node of this container.
func runNodeCommand(words []string) error {
	if words[0] == "start" {
		return execStore(words[1:])
	}

	dial := func(address string) (*client.Admin, error) {
		return client.DialAdmin(address, client.Options{Timeout: adminTimeout})
	}
	output, err := public.Node{Address: "127.0.0.1:7070", Dial: dial}.Run(context.Background(), words)
	if err == nil {
		fmt.Print(output)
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
