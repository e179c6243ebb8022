package target

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
)

// A Shell runs commands for nodes, usually in their containers.
type Shell interface {
	// Exec runs a command to its end, and returns its output and its exit status. An error means
	// that it did not run, or that ctx ended first.
	Exec(ctx context.Context, n harness.NodeID, command []string) (output string, status int,
		err error)
}

// WithCommands returns the store with other [Store.Ready] and [Store.Quiescent] commands. Each is
// split as in a shell and may contain templates. An empty one changes nothing.
func (s Store) WithCommands(ready, quiescent string) (Store, error) {
	parse := func(name, line string, into *[]string) error {
		if line == "" {
			return nil
		}
		words, err := split(line)
		for _, word := range words {
			if err == nil {
				err = tried(word, max(s.Nodes, defaultNodes), s.Settings)
			}
		}
		if *into = words; err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}
	err := errors.Join(parse("ready", ready, &s.Ready), parse("quiescent", quiescent, &s.Quiescent))
	if ready != "" && s.Pods != nil {
		pods, options := *s.Pods, s.Pods.Options
		pods.Options = func(r Run) docker.Options {
			o := options(r)
			if o.Custom != nil {
				o.Custom.Ready = command(s.Ready, r.Terms.Settings)
			}
			return o
		}
		s.Pods = &pods
	}
	return s, err
}

// command returns the function that fills the templates of a command for a node.
func command(words []string, settings map[string]string) func(harness.NodeID,
	map[harness.NodeID]string) []string {
	return func(n harness.NodeID, members map[harness.NodeID]string) []string {
		return placeOf(n, members, settings).filled(words...)
	}
}

// Exit statuses with which shells and container engines report a command that could not be run.
const (
	notExecutable = 126
	notFound      = 127
)

// outputMax is how many bytes of a command's output a message repeats.
const outputMax = 1 << 10

// check runs a command for a node. It returns "" if the command exits with 0, and else its output.
func (t *clients) check(ctx context.Context, c harness.Cluster, n harness.NodeID, words []string,
) (reason string, err error) {
	address := c.Address
	if own, ok := c.(interface{ Inside(harness.NodeID) string }); ok {
		address = own.Inside
	}
	members := make(map[harness.NodeID]string)
	for _, m := range c.Nodes() {
		members[m] = address(m)
	}
	words = placeOf(n, members, t.run.Terms.Settings).filled(words...)
	output, status, err := t.run.Shell.Exec(ctx, n, words)
	if t.run.Mask != nil {
		output = t.run.Mask(output)
	}
	if output = strings.Join(strings.Fields(output), " "); len(output) > outputMax {
		output = strings.ToValidUTF8(output[:outputMax], "") + " ..."
	}
	switch {
	case err != nil || status == 0:
		return "", err
	case status == notExecutable || status == notFound:
		return "", fmt.Errorf("exit status %d: %s", status, output)
	case output == "":
		return fmt.Sprintf("%s: exit status %d", words[0], status), nil
	}
	return output, nil
}

// quiescent runs the store's command on all nodes at once. It returns the output of the first node
// that has work left.
func (t *clients) quiescent(ctx context.Context, c harness.Cluster) (reason string, err error) {
	nodes := c.Nodes()
	reasons, errs := make([]string, len(nodes)), make([]error, len(nodes))
	var running sync.WaitGroup
	for i, n := range nodes {
		running.Go(func() { reasons[i], errs[i] = t.check(ctx, c, n, t.store.Quiescent) })
	}
	running.Wait()
	for i, n := range nodes {
		if errs[i] != nil {
			return "", fmt.Errorf("the quiescent command did not run on %s: %w", n, errs[i])
		}
		if reason == "" && reasons[i] != "" {
			reason = fmt.Sprintf("%s: %s", n, reasons[i])
		}
	}
	return reason, nil
}

// A quiescer is a function that is a [harness.Quiescer].
type quiescer func(context.Context, harness.Cluster) (reason string, err error)

func (q quiescer) Quiet(ctx context.Context, c harness.Cluster) (string, error) { return q(ctx, c) }
