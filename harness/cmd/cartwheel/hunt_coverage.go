package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/reach"
	"cartwheel/harness/suite"
)

// cover searches with workers that count the store's statements.
func (a *app) cover(ctx context.Context, s search, results, earlier string, tests bool,
) (err error) {
	var corpus reach.Corpus
	if earlier != "" {
		f, err := os.Open(earlier)
		if err == nil {
			err = errors.Join(corpus.Read(f), f.Close())
		}
		if err != nil {
			return fmt.Errorf("%w: --corpus %q: %w", errUsage, earlier, err)
		}
	}
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	if s.counters, err = os.MkdirTemp("", "cartwheel-hunt-"); err != nil {
		return fmt.Errorf("count statements: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.counters)) }()
	a.say("building this command with counters in the store")
	s.program = filepath.Join(s.counters, "cartwheel")
	if err := buildSelf(ctx, root, s.program, reach.BuildFlags(selfPackage)...); err != nil {
		return err
	}
	var reached reach.Map
	var unread error
	s.order = corpus.Seeds(s.first, s.seeds, suite.Mutate)
	s.done = func(o seeds.Outcome) {
		if unread != nil || o.End == seeds.Crashed || o.End == seeds.Hung { // they saved nothing
			return
		}
		profiles, err := reach.Take(ctx, s.counters, o.Seed)
		if reached.Add(o.Seed, s.repeat(o.Seed), profiles) {
			corpus.Keep(o.Seed)
		}
		unread = err
	}
	dir := dated(results, "hunt")
	err = a.search(ctx, s)
	if err := reached.Write(dir); err != nil {
		return err
	}
	a.tell("\n%s\nwhat no run reached: grep never %s", reached.Table(),
		filepath.Join(dir, "lines.txt"))
	if err = errors.Join(err, unread); err != nil || !tests {
		return err
	}
	a.say("running the store's unit tests with counters")
	profiles, err := reach.UnitTests(ctx, root, s.counters)
	if err != nil {
		return err
	}
	summary, list, err := reached.Rest(root, profiles)
	if err != nil {
		return err
	}
	rest := filepath.Join(dir, "rest.txt")
	a.tell("\n%s\nall of it: %s", summary, rest)
	return os.WriteFile(rest, list, 0o644)
}
