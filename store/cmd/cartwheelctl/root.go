package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
	"cartwheel/store"
	"cartwheel/store/build"
	"cartwheel/store/client"
	"cartwheel/store/credentials"
	"cartwheel/store/manual"
	"cartwheel/store/rpc"
	"cartwheel/store/spelling"
)

// defaultServers are the usual addresses of a local node: the first node of 'make up' and
// 'cartwheeld local', and the default of --listen.
var defaultServers = []string{"127.0.0.1:7071", "127.0.0.1:7070"}

// firstListeningAddress returns the first address that accepts a connection, or the first address
// if none does.
func firstListeningAddress(addresses []string) string {
	for _, a := range addresses {
		if conn, err := net.DialTimeout("tcp", a, time.Second); err == nil {
			_ = conn.Close()
			return a
		}
	}
	return addresses[0]
}

// errUsage is the error of a wrong command line.
var errUsage = errors.New("wrong usage")

// errNoValue is the error of a read that found no value.
var errNoValue = errors.New("no value")

// errPartlyDone is the error of a command that failed after it had changed something.
var errPartlyDone = errors.New("partly done")

// globalFlags are the flags that all commands have.
type globalFlags struct {
	servers          []string
	addressOverrides []string // id=host:port
	timeout          time.Duration
	json             bool
	tls              credentials.Files
	tokenFile        string
	dialOptions      []grpc.DialOption // options for tls and token

	authorsDir string // see client.Options; empty if the user has no cache directory

	adminPort int // port for operators on every member; 0: the port of its address

	rawStdout  io.Writer // standard output for a value, which scripts need unchanged
	isTerminal bool      // of standard output
}

// run runs the command line.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	g := &globalFlags{rawStdout: stdout}
	if f, ok := stdout.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		g.rawStdout, g.isTerminal = plaintext.NewEscapingWriter(stdout), true
	}
	cmd := rootCommand(g, environ)
	cmd.SetArgs(args)
	cmd.SetOut(plaintext.NewEscapingWriter(stdout))
	cmd.SetErr(plaintext.NewEscapingWriter(stderr))
	return cmd.ExecuteContext(ctx)
}

func rootCommand(g *globalFlags, environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cartwheelctl",
		Short: "Read, write and inspect a cluster of the store",
		Long: "Read, write and inspect a cluster of the store.\n\n" +
			"Exit codes: 0 done, 1 nothing has changed, 2 partly done or of unknown outcome, 254 wrong usage.",
		Version:           build.Version(),
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		Args:              cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				err := fmt.Errorf("%w: there is no command %q", errUsage, args[0])
				var known []string
				for _, c := range cmd.Commands() {
					known = append(known, c.Name())
				}
				if near := spelling.Nearest(args[0], known); near != "" {
					err = fmt.Errorf("%w: %s is meant?", err, near)
				}
				return err
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if err := checkEnvVarNames(environ); err != nil {
				return err
			}
			return g.applyEnvironment(func(name string) (string, bool) {
				return spelling.Lookup(environ, name)
			})
		},
	}

	cmd.SetVersionTemplate(build.Template)
	f := cmd.PersistentFlags()
	f.StringSliceVar(&g.servers, "server", nil,
		"host:port of a node, may be repeated: the next is tried when one cannot be reached\n(default "+
			strings.Join(defaultServers, " or ")+", or CARTWHEELCTL_SERVER)")
	f.StringSliceVar(&g.addressOverrides, "map", nil,
		"id=host:port: address of a member as seen from here, if it differs; may be repeated\n(or CARTWHEELCTL_MAP)")
	f.DurationVar(&g.timeout, "timeout", 5*time.Second, "how long one call may take")
	f.BoolVar(&g.json, "json", false, "print JSON instead of tables")
	f.StringVar(&g.tls.CA, "tls-ca", "",
		"file with the authorities that sign the nodes' certificates; turns on TLS\n(or CARTWHEELCTL_TLS_CA)")
	f.StringVar(&g.tls.Cert, "tls-cert", "", "file of the client certificate (or CARTWHEELCTL_TLS_CERT)")
	f.StringVar(&g.tls.Key, "tls-key", "", "file of its private key (or CARTWHEELCTL_TLS_KEY)")
	f.StringVar(&g.tokenFile, "token-file", "",
		"file with the operators' secret, if nodes have --admin-token-file (or CARTWHEELCTL_TOKEN_FILE)")
	f.IntVar(&g.adminPort, "admin-port", 0,
		"port for operators on every member, if nodes have --admin-listen (or CARTWHEELCTL_ADMIN_PORT);\n--server must have this port, too")
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return fmt.Errorf("%w: %w", errUsage, spelling.Flag(err, cmd.Flags()))
	})

	cmd.AddCommand(getCommand(g), siblingsCommand(g), putCommand(g), deleteCommand(g),
		listCommand(g),
		ringCommand(g), membersCommand(g), joinCommand(g), leaveCommand(g), replaceCommand(g),
		setMemberCommand(g), forceRemoveCommand(g),
		planCommand(g), commitCommand(g), abortCommand(g), transfersCommand(g), replicasCommand(g),
		hintsCommand(g), treesCommand(g), backupCommand(g), restoreCommand(g), drainCommand(g),
		salvageCommand(g), acceptLossCommand(g), keepDataCommand(g), discardDataCommand(g),
		statusCommand(g), statsCommand(g), certsCommand(),
		cartsCommand(g), setsCommand(g), countersCommand(g))
	manual.Add(cmd)
	manual.HideSwitchValues(cmd)
	return cmd
}

// checkEnvVarNames refuses misspelled environment variables.
func checkEnvVarNames(environ []string) error {
	known := []string{
		"CARTWHEELCTL_SERVER", "CARTWHEELCTL_MAP", "CARTWHEELCTL_ADMIN_PORT",
		"CARTWHEELCTL_TOKEN_FILE", "CARTWHEELCTL_TLS_CA", "CARTWHEELCTL_TLS_CERT",
		"CARTWHEELCTL_TLS_KEY",
	}
	for _, name := range spelling.Unknown(environ, "CARTWHEELCTL_", known) {
		if near := spelling.Nearest(name, known); near != "" {
			return fmt.Errorf("%w: the environment variable %s is unknown: %s is meant?", errUsage, name, near)
		}
	}
	return nil
}

func (g *globalFlags) applyEnvironment(lookupEnv func(string) (string, bool)) error {
	if v, ok := lookupEnv("CARTWHEELCTL_SERVER"); ok && v != "" && len(g.servers) == 0 {
		g.servers = strings.Split(v, ",")
	}
	if v, ok := lookupEnv("CARTWHEELCTL_MAP"); ok && v != "" && len(g.addressOverrides) == 0 {
		g.addressOverrides = strings.Split(v, ",")
	}
	if cache, _ := lookupEnv("XDG_CACHE_HOME"); filepath.IsAbs(cache) {
		g.authorsDir = filepath.Join(cache, "cartwheelctl", "authors")
	} else if home, _ := lookupEnv("HOME"); home != "" {
		g.authorsDir = filepath.Join(home, ".cache", "cartwheelctl", "authors")
	}
	if len(g.servers) == 0 {
		g.servers = []string{firstListeningAddress(defaultServers)}
	}
	if g.timeout < 0 {
		return fmt.Errorf("%w: --timeout is %v, want more than 0", errUsage, g.timeout)
	}

	for _, s := range g.servers {
		if host, port, err := net.SplitHostPort(s); err != nil || host == "" || port == "" {
			return fmt.Errorf("%w: --server %q is not of the form host:port", errUsage, s)
		}
	}

	if v, ok := lookupEnv("CARTWHEELCTL_ADMIN_PORT"); ok && v != "" && g.adminPort == 0 {
		port, err := strconv.Atoi(v)
		if err != nil {
			return fmt.Errorf("%w: CARTWHEELCTL_ADMIN_PORT is %q, want the number of a port", errUsage, v)
		}
		g.adminPort = port
	}
	if g.adminPort < 0 || g.adminPort > math.MaxUint16 {
		return fmt.Errorf("%w: --admin-port is %d, want the number of a port", errUsage, g.adminPort)
	}

	for _, m := range g.addressOverrides {
		if id, address, ok := strings.Cut(m, "="); !ok || id == "" || !strings.Contains(address, ":") {
			return fmt.Errorf("%w: --map %q is not of the form id=host:port", errUsage, m)
		}
	}
	return g.loadCredentials(lookupEnv)
}

// loadCredentials sets up TLS and the operators' token, if their flags are set.
func (g *globalFlags) loadCredentials(lookupEnv func(string) (string, bool)) error {
	for name, file := range map[string]*string{"CA": &g.tls.CA, "CERT": &g.tls.Cert, "KEY": &g.tls.Key} {
		if v, ok := lookupEnv("CARTWHEELCTL_TLS_" + name); ok && *file == "" {
			*file = v
		}
	}
	if v, ok := lookupEnv("CARTWHEELCTL_TOKEN_FILE"); ok && g.tokenFile == "" {
		g.tokenFile = v
	}

	if g.tokenFile != "" {
		token, err := credentials.OpenToken(g.tokenFile)
		if err != nil {
			return fmt.Errorf("%w: --token-file: %w", errUsage, err)
		}
		g.dialOptions = append(g.dialOptions, rpc.WithBearer(token.Text))
	}
	if g.tls == (credentials.Files{}) {
		return nil
	}

	source, err := credentials.Open(g.tls, slog.New(slog.DiscardHandler))
	if err != nil {
		return fmt.Errorf("%w: --tls-ca, --tls-cert, --tls-key: %w", errUsage, err)
	}
	g.dialOptions = append(g.dialOptions, grpc.WithTransportCredentials(source.Client()))
	return nil
}

// requireArgs checks the number of arguments. The error names those that are expected.
func requireArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == len(names) {
			return nil
		}
		return fmt.Errorf("%w: %s takes %s, got %d arguments",
			errUsage, cmd.Name(), cmp.Or(strings.Join(names, " and "), "no arguments"), len(args))
	}
}

// optionalArg accepts one argument or none.
func optionalArg(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return fmt.Errorf("%w: %s takes one %s or none, got %d arguments", errUsage, cmd.Name(), name, len(args))
		}
		return nil
	}
}

// withClient runs f with a client of the cluster.
func (g *globalFlags) withClient(f func(*client.Client) error) error {
	c, err := client.Dial(client.Options{
		Addresses: g.servers, InOrder: true, Timeout: g.timeout,
		DialOptions: g.dialOptions, AuthorsDir: g.authorsDir,
	})
	if err != nil {
		return err
	}
	return errors.Join(f(c), c.Close())
}

// exitCode returns the exit code for an error.
func exitCode(err error) int {
	e, isClientError := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return 0
	case errors.Is(err, errUsage), errors.Is(err, output.ErrRefused):
		return 254
	case errors.Is(err, errPartlyDone), isClientError && !e.Definite():
		return 2
	}
	return 1
}

// errorWithAdvice adds to an error what the user can do about it.
func errorWithAdvice(err error) string {
	e, ok := errors.AsType[*client.Error](err)
	isWrite := ok && (e.Op == "put" || e.Op == "delete")
	hint := ""
	switch {
	case errors.Is(err, errUsage):
		hint = "see 'cartwheelctl --help'"
	case isWrite && !e.Definite():
		hint = fmt.Sprintf("the outcome is unknown: the %s may become visible later. Look with 'cartwheelctl siblings %s' before you repeat it", e.Op, e.Key)
	case e != nil && !e.Definite() && !errors.Is(err, errPartlyDone):
		hint = "the outcome is unknown: look with 'cartwheelctl status' before you repeat it; --timeout allows more time"
	case errors.Is(err, store.ErrBadContext):
		hint = "pass a context as 'cartwheelctl siblings KEY' prints it for this key, or use --merge"
	case errors.Is(err, store.ErrSiblings):
		hint = "merge the siblings: read them with 'cartwheelctl siblings KEY', then put their merged value with --merge"
	case errors.Is(err, store.ErrTooLarge):
		hint = fmt.Sprintf(
			"a value has at most %d bytes: store larger ones in parts, or merge the siblings that fill the key",
			store.ValueSizeBytesMax)
	case errors.Is(err, store.ErrSession):
		hint = "the nodes that have it cannot be reached: 'cartwheelctl status' shows who is up; without --floor an older state is shown"
	case errors.Is(err, store.ErrNoQuorum):
		hint = "too few replicas are up: 'cartwheelctl status' shows which; without --strict, --pr or --pw, or with a smaller -r or -w, fewer are enough"
	case errors.Is(err, store.ErrDenied) && strings.Contains(err.Error(), "certificate required"):
		hint = "the nodes ask for a certificate: name yours with --tls-cert and --tls-key"
	case errors.Is(err, store.ErrDenied):
		hint = "--tls-cert and --tls-key choose another certificate, --token-file another secret; the nodes' --tls-admin-names, --tls-peer-names and --admin-token-file say what is allowed"
	case status.Code(err) == codes.Unimplemented:
		hint = "nothing there serves operators: give the address of a node's --admin-listen as --server, and its port as --admin-port"
	case errors.Is(err, store.ErrDown) && strings.Contains(err.Error(), "server preface"):
		hint = "the node has closed the connection: if it uses TLS, pass --tls-ca, and --tls-cert and --tls-key if it asks for a certificate"
	case errors.Is(err, store.ErrDown) && strings.Contains(err.Error(), "TLS handshake"):
		hint = "the node does not use TLS: leave out --tls-ca, --tls-cert and --tls-key"
	case errors.Is(err, store.ErrDown):
		hint = "is the node up, and is the address right? --server names another, --map id=host:port says where a member is reached from here"
	case errors.Is(err, store.ErrDraining):
		hint = "ask another node, or have this one coordinate again: 'cartwheelctl drain --undo'"
	case errors.Is(err, store.ErrOverloaded):
		hint = "try again a little later"
	case errors.Is(err, context.DeadlineExceeded):
		hint = "--timeout allows more time, 'cartwheelctl status' shows who is up"
	}

	message := plaintext.EscapeAndIndent(err.Error(), "  ")
	if hint == "" {
		return message
	}
	return message + "\n" + plaintext.Line(hint)
}
