package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/target/rules"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

func (a *app) clientCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "client",
		Short: "Check a client program for your store, written in any language",
		Args:  withUsageError(cobra.NoArgs),
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.clientCheckCommand())
	return c
}

// A knownFailureList is the user's list of known failures.
type knownFailureList struct {
	failure.Known
	file string // the value of --known
}

func (a *app) clientCheckCommand() *cobra.Command {
	var at, set, listings []string
	var claims rules.Claims
	var startup time.Duration
	var j launch.Job
	var known knownFailureList
	c := &cobra.Command{
		Use:   "check [COMMAND]",
		Short: "Check whether a client works with the store, and follows the protocol",
		Long: `Starts a client program several times, lets it work on a running store, and checks each rule
of docs/reference/CLIENT-PROTOCOL.md. It also writes through each node and reads through the others,
and says whether the client, the cluster or the store is at fault. It uses new keys, and deletes them
at the end.

It finds or starts the store as "cartwheel test" does, with --target, --compose, --attach, --ssh or
--nodes-at. A built-in client is checked too, which shows whether the store and the settings suit it.
With only COMMAND and --at, the check begins at once, without waiting for the store.

A rule can also be broken by the store itself. The check then prints an entry for the list of known
failures, which hunts read too. With that entry the rule counts as accepted.

Exit codes: 0 the client follows all rules, 1 it violates one, 2 the store did not start to serve,
254 wrong usage, or nothing listens at the address in --at.`,
		Example: `  cartwheel client check
  cartwheel client check --target s3 --nodes-at n1=127.0.0.1:9000
  cartwheel client check ./client.py --at n1=127.0.0.1:6379
  cartwheel client check 'python3 client.py --verbose' --at n1=127.0.0.1:8001,n2=127.0.0.1:8002`,
		Args: withUsageError(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) (err error) {
			// COMMAND and --at override the variables of the flags that they stand for.
			if err := a.setFlagsFromEnv(c.Flags(), func(f *pflag.Flag) bool {
				if f.Name == "client" {
					return len(args) == 0
				}
				o, _ := option.Lookup(f.Name)
				return o.In&option.ClientCheck != 0 && len(at) == 0
			}); err != nil {
				return err
			}

			if startup <= 0 {
				return fmt.Errorf("%w: --startup %v: want a positive time", errUsage, startup)
			}
			if len(args) > 0 && j.Client != "" || len(at) > 0 && j.NodesAt != "" {
				return fmt.Errorf("%w: give only one of COMMAND and --client, and one of --at and --nodes-at", errUsage)
			}

			if err := useDefaultTargetFile(c.Flags(), len(args) > 0 || j.Client != ""); err != nil {
				return err
			}
			if known.Known, err = failure.ReadKnown(known.file); err != nil {
				return fmt.Errorf("%w: %v", errUsage, err)
			}
			if len(storeFlagsOf(j.Test)) > 0 {
				if len(listings) > 0 || claims.TTLGranularity != 0 {
					return fmt.Errorf("%w: --listings and --ttl-granularity go only with COMMAND and --at: "+
						"state them in the target file", errUsage)
				}
				j.Client, j.NodesAt = cmp.Or(j.Client, strings.Join(args, "")), cmp.Or(j.NodesAt, strings.Join(at, ","))
				for _, list := range set {
					j.Settings = append(j.Settings, strings.Split(list, ",")...)
				}
				if c.Flags().Changed("startup") {
					j.TimeLimits.Startup = startup
				}
				return a.startStoreAndCheckClient(c.Context(), j, known)
			}

			if len(args) == 0 {
				return fmt.Errorf("%w: check takes COMMAND, or --target FILE", errUsage)
			}

			h, err := helloFromAddresses(at)
			if err != nil {
				return err
			}
			if claims.TTLGranularity < 0 {
				return fmt.Errorf("%w: --ttl-granularity %v: want a positive time", errUsage, claims.TTLGranularity)
			}
			if claims.Listings, err = parseListings(listings); err != nil {
				return err
			}

			secrets := secret.FromEnvironment()
			o, err := a.clientOptions(args[0], set, secrets)
			if err != nil {
				err = fmt.Errorf("%w: %w", errUsage, err)
			} else {
				o.GreetingTimeout = startup
				err = a.checkClient(c.Context(), o, h, claims, known)
			}
			return secret.Error(err, secrets.Mask)
		},
	}

	c.Flags().StringVar(&j.Target, "target", "", `a target file, or a store from "cartwheel targets"`)
	runflags.Add(c.Flags(), &j, option.ClientCheck)
	c.Flags().
		StringSliceVar(&at, "at", nil, "addresses of the store's nodes, as NODE=HOST:PORT; most rules use the first")
	c.Flags().
		StringArrayVar(&set, "set", nil, "setting for the client, as NAME=VALUE; may be repeated")
	c.Flags().StringVar(&known.file, "known", "", knownUsage)
	c.Flags().DurationVar(&startup, "startup", 10*time.Second, "time for the client to start")
	c.Flags().StringSliceVar(&listings, "listings", nil, "what the store's scans do by design: repeats, exceeds-limit")
	c.Flags().DurationVar(&claims.TTLGranularity, "ttl-granularity", 0,
		"how late the store may remove a value that has expired")
	return c
}

// storeFlagsOf lists the flags of "client check" with which a test finds or starts its store.
func storeFlagsOf(t engine.Test) (names []string) {
	for _, o := range option.Table {
		if (o.Name == "target" || o.In&option.ClientCheck != 0) && o.IsSet(t) {
			names = append(names, o.Name)
		}
	}
	return names
}

// parseListings parses --listings.
func parseListings(fields []string) (l harness.Listings, err error) {
	for _, field := range fields {
		switch field {
		case "repeats":
			l.Repeats = true
		case "exceeds-limit":
			l.ExceedsLimit = true
		default:
			return l, fmt.Errorf("%w: --listings %s: want repeats or exceeds-limit", errUsage, field)
		}
	}
	return l, nil
}

// clientOptions returns the options for starting a client program. It resolves references to
// secrets in the command and the settings, and adds all their secrets to the set.
func (a *app) clientOptions(command string, settings []string, secrets secret.Set) (o bridge.Options, err error) {
	o = bridge.Options{Settings: map[string]string{}, Stderr: a.err, Mask: secrets.Mask}
	if err := secrets.Load(a.lookupEnv, append([]string{command}, settings...)...); err != nil {
		return o, err
	}

	for _, s := range settings {
		name, value, ok := strings.Cut(s, "=")
		if !ok || name == "" {
			return o, fmt.Errorf("--set %s: want NAME=VALUE", s)
		}
		o.Settings[name] = secrets.ExpandReferences(secrets.ExtractFromSetting(name, value))
	}

	words, err := bridge.Split(command)
	for _, word := range secrets.Command("client", words) {
		o.Command = append(o.Command, secrets.ExpandReferences(word))
	}
	return o, err
}

// helloFromAddresses parses --at.
func helloFromAddresses(at []string) (bridge.Hello, error) {
	h := bridge.Hello{Nodes: map[harness.NodeID]string{}}
	for _, s := range at {
		name, address, _ := strings.Cut(s, "=")
		node := harness.NodeID(name)
		if name == "" || !strings.Contains(address, ":") {
			return h, fmt.Errorf(
				"%w: --at %s: want NODE=HOST:PORT, such as n1=127.0.0.1:6379",
				errUsage,
				s,
			)
		}
		if h.Nodes[node] != "" {
			return h, fmt.Errorf("%w: --at names node %s twice", errUsage, node)
		}
		if h.Node == "" {
			h.Node, h.Address = node, address
		}
		h.Nodes[node] = address
	}

	if h.Node == "" {
		return h, fmt.Errorf("%w: say where the store is: --at n1=127.0.0.1:6379, or --target FILE", errUsage)
	}
	return h, nil
}

// startStoreAndCheckClient starts a store, and checks its client. The logs are kept only if that
// goes wrong.
func (a *app) startStoreAndCheckClient(ctx context.Context, j launch.Job, known knownFailureList) (err error) {
	if j.Results, err = os.MkdirTemp("", "cartwheel-client-"); err != nil {
		return err
	}

	note := func(text string) { fmt.Fprintln(a.err, plaintext.EscapeAndIndent("  "+text, "  | ")) }
	var dir string
	j.Note = note
	j.Planned = func(p harness.Plan, folder string) {
		dir = folder
		note("waiting for " + p.Target)
	}

	err = launch.WithClient(ctx, j,
		func(ctx context.Context, o bridge.Options, h bridge.Hello, claims rules.Claims) error {
			o.Stderr = a.err
			return a.checkClient(ctx, o, h, claims, known)
		})

	_, logsErr := os.Stat(filepath.Join(dir, "logs")) // nodes that are known only by address have none
	if dir != "" && logsErr == nil && (err != nil || a.verdict == harness.Invalid) {
		note("the logs are in " + dir)
		return err
	}

	if err == nil && a.verdict != harness.Invalid {
		next := `"cartwheel test" with the same flags for the store, its nodes and its client`
		if len(j.Settings) == 0 && slices.Equal(storeFlagsOf(j.Test), []string{"target"}) {
			next = "cartwheel test"
			if j.Target != launch.DefaultTargetFile(".") {
				next += " --target " + plaintext.ShellWord(j.Target)
			}
		}
		a.print("Next, test the store under faults: %s", next)
	}
	return errors.Join(err, os.RemoveAll(j.Results))
}

// checkClient prints a line for each rule, and advice for those that are broken.
func (a *app) checkClient(
	ctx context.Context, o bridge.Options, h bridge.Hello, claims rules.Claims, known knownFailureList,
) error {
	claims.Known = cmp.Or(claims.Known, &failure.Known{})
	claims.Known.Include(known.Known)
	a.print("Checking the client against node %s, without faults. A correct client:", h.Node)
	printer := rulePrinter{app: a, mask: o.Mask, knownFile: cmp.Or(known.file, failure.KnownFile)}
	printer.builtIn = claims.BuiltIn
	err := claims.Try(ctx, o, h, printer.printResult)

	if printer.broken > 0 {
		a.verdict = harness.Invalid
	}
	if errors.Is(err, rules.ErrNoStore) {
		// %v, because this error must not match fs.ErrNotExist, which means a missing results
		// folder.
		return fmt.Errorf("%w: %v; start the store, and say with --at where it is", errUsage, err)
	}
	if err == nil {
		printer.printSummary()
	}
	return err
}
