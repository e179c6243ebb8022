package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/internal/plaintext"
	"cartwheel/store"
	"cartwheel/store/build"
	"cartwheel/store/clock"
	"cartwheel/store/manual"
	"cartwheel/store/ring"
	"cartwheel/store/spelling"
	"cartwheel/store/storage"
)

// batchBytesMax is the default of --batch-bytes.
const batchBytesMax = 1 << 20

// envPrefix is the prefix of environment variables. --read-quorum falls back to
// CARTWHEELD_READ_QUORUM.
const envPrefix = "CARTWHEELD_"

// settings are the values of all flags.
type settings struct {
	configFile           string
	id                   string
	listen               string
	advertise            string
	members              []string
	join                 []string
	bucketFlags          []string
	buckets              store.Buckets
	data                 string
	storage              string
	partitions           int
	replicas             int
	readQuorum           int
	writeQuorum          int
	replicaTimeout       time.Duration
	repairInterval       time.Duration
	tombstoneEvery       time.Duration
	checkInterval        time.Duration
	tombstoneGrace       time.Duration
	restore              string
	newCluster           bool
	clusterName          string
	durabilityName       string
	durability           store.Durability
	objectBuffer         bool
	flushAfter           time.Duration
	groupCommit          time.Duration
	clockSkew            string
	cacheSize            int
	memtableSize         int
	hintSize             uint64
	hintRate             int
	batchKeys            int
	batchBytes           int
	logLevel             string
	httpListen           string
	httpPlaintext        bool
	debugListen          string
	adminListen          string
	adminTokenFile       string
	allowUnauthenticated bool
	requestsMax          int
	connectionsMax       int
	transferRate         int
	admission            string
	admissionTarget      time.Duration // parsed from admission; negative: off
	tls                  tlsSettings
	adminDebugConnLimit  int      // limit for --admin-listen and for --debug-listen
	adjustsGOMAXPROCS    bool     // GOMAXPROCS is unset, so the node adjusts it
	ignoredEnvVars       []string // environment variables that resemble no flag
}

func (s *settings) registerFlags(f *pflag.FlagSet) {
	f.StringVar(&s.configFile, "config", "",
		"YAML file with more flags, each by its name without dashes, such as 'read-quorum: 2'.\nThe command line and the environment win over it")
	f.StringVar(&s.id, "id", "", "name of this node (required)")
	f.StringVar(&s.listen, "listen", "",
		"host:port on which clients and peers are served; default: port 7070 on loopback,\n"+
			"or on every interface with --tls-cert or --allow-unauthenticated")
	f.BoolVar(&s.allowUnauthenticated, "allow-unauthenticated", false,
		"let ports that require no certificate listen on other addresses than loopback.\n"+
			"Without TLS, anybody who reaches the node can then read, change and delete all data")
	f.StringVar(&s.advertise, "advertise", "",
		"host:port at which other nodes reach this one; required with --join; default the address in --members")
	f.StringSliceVar(&s.members, "members", nil,
		"start a new cluster with these nodes: n1=host:port,n2=host:port,..., the same on each of them.\nIgnored if the disk already has a layout")
	f.StringSliceVar(&s.join, "join", nil,
		"join an existing cluster: host:port of some of its nodes. The node waits until 'cartwheelctl join' and 'commit' make it a member")
	f.StringVar(&s.data, "data", "data", "directory of the data, created if missing")
	f.StringVar(&s.storage, "storage", "disk",
		"disk or memory. With memory, a node loses all its data when it stops.\nAcknowledged writes then survive only if fewer than W nodes stop at the same time")
	f.IntVar(&s.partitions, "partitions", ring.DefaultPartitions,
		"partitions of a new cluster: a power of two, the same on every node")
	f.IntVarP(&s.replicas, "replicas", "n", ring.DefaultReplicas,
		"owners of each key (N), the same on every node; a cluster with fewer nodes grows to it when others join")
	f.IntVarP(&s.readQuorum, "read-quorum", "r", 2, "replicas that must answer a get (R), unless the request sets it")
	f.IntVarP(&s.writeQuorum, "write-quorum", "w", 2, "replicas that must store a put (W), unless the request sets it")
	f.StringArrayVar(&s.bucketFlags, "bucket", nil,
		"defaults for the keys that begin with NAME/, the same on every node; may be repeated:\n"+
			"NAME:n=3,r=2,w=2,pr=1,pw=1,dw=2,node-confirms=2,mode=strict,repair=blocking,not-found=does-not-count,durability=one,last-write-wins\n"+
			"(empty NAME: keys of no other bucket; CARTWHEELD_BUCKET sets only one)")

	f.IntVar(&s.cacheSize, "cache-bytes", storage.CacheSizeBytesDefault,
		"size of the block cache of each of the node's two databases; 1: no cache.\nThe database of records also caches recent writes, with a quarter of this size in addition")
	f.IntVar(&s.memtableSize, "memtable-bytes", storage.MemtableSizeBytesDefault,
		"bytes of writes that each of the node's two databases keeps in memory before it writes a table to disk, 8192 to 1 GiB;\nthe log on disk has them earlier")
	f.Uint64Var(&s.hintSize, "hint-bytes", 1<<30,
		"most bytes of hints kept for other nodes, half of it for one node; further hints are refused and do not count toward W")
	f.IntVar(&s.hintRate, "hint-rate", 10<<20, "most bytes of hints a second that this node delivers to one owner")
	f.DurationVar(&s.replicaTimeout, "replica-timeout", time.Second, "how long a replica may take to answer")
	f.DurationVar(&s.repairInterval, "repair-interval", 2*time.Second,
		"time between rounds of anti-entropy; 0: off, only hints and reads repair")
	f.StringVar(&s.restore, "restore", "",
		"start from this backup, a directory that 'cartwheelctl backup' has created; --data must be empty")
	f.BoolVar(&s.newCluster, "new-cluster", false,
		"with --restore: restore the whole cluster apart from the original one;\n"+
			"give all nodes the same --members, and the same new --cluster-name")
	f.StringVar(&s.clusterName, "cluster-name", "",
		"the name of a restored cluster, the same on every node and at every start")
	f.StringVar(&s.durabilityName, "durability", "all",
		"copies of a write that are on disk when it is acknowledged, unless the request sets it:\n"+
			"all, one (the coordinator's copy) or none (with --object-buffer)")
	f.DurationVar(&s.flushAfter, "flush-after", 100*time.Millisecond,
		"how long after its acknowledgement a write is on disk, with a lower durability than all")
	f.DurationVar(&s.groupCommit, "group-commit", 0,
		"shortest time between two syncs of the log, up to 1s; writes in between share a sync.\n0: only writes that come at the same time do")
	f.BoolVar(&s.objectBuffer, "object-buffer", false,
		"for experiments: allow durability none; loses acknowledged writes when power is lost")
	f.StringVar(&s.clockSkew, "clock-skew", "",
		"for experiments: file with the skew of this node's clock, such as 'offset=-1m drift=0.01'; may be changed at any time")
	f.IntVar(&s.requestsMax, "requests-max", 1024,
		"client requests that the node coordinates at the same time; further ones are refused")
	f.IntVar(&s.connectionsMax, "connections-max", 4096,
		"open connections of clients and other nodes, to --listen and --http-listen together; "+
			"a further one\nreplaces an idle one at --listen, or is closed at once")
	f.DurationVar(&s.checkInterval, "check-interval", 7*24*time.Hour,
		"time between checks of all records, which find damaged data before it is needed")
	f.DurationVar(&s.tombstoneEvery, "tombstone-interval", 10*time.Minute,
		"time between two searches for tombstones to delete; 0: never")
	f.DurationVar(&s.tombstoneGrace, "tombstone-grace", 24*time.Hour,
		"age at which a tombstone may be deleted; use more than clients keep a session")
	f.IntVar(&s.transferRate, "transfer-rate", 32<<20,
		"most bytes a second that this node copies or hands over when members change")
	f.IntVar(&s.batchKeys, "batch-keys", 0,
		"most keys in one step of background work, up to 256; 0: 64 to 1024, by the kind of work")
	f.IntVar(&s.batchBytes, "batch-bytes", batchBytesMax,
		"size at which a batch of copied or restored records is full; it can only be lowered")
	f.StringVar(&s.admission, "admission", "50ms",
		"highest 99th percentile of the latency of client reads and writes on this node's disk.\nAbove it, hints, transfers, anti-entropy and checks slow down; off: never")
	f.StringVar(&s.httpListen, "http-listen", "",
		"host:port on which clients are served by HTTP, or by HTTPS with --tls-cert; default: nowhere")
	f.BoolVar(&s.httpPlaintext, "http-plaintext", false,
		"serve --http-listen without TLS and client certificates despite --tls-cert, for a "+
			"proxy on this machine;\nneeds a loopback address")
	f.StringVar(&s.debugListen, "debug-listen", "",
		"host:port for /metrics (Prometheus), /healthz and /debug/pprof/, without authentication or encryption,\n"+
			"such as 127.0.0.1:9090; empty: off")
	f.StringVar(&s.adminListen, "admin-listen", "",
		"host:port for operators only (cartwheelctl with --server or --admin-port). --connections-max does not limit it.\nEmpty: operators use --listen, like clients")
	f.StringVar(&s.adminTokenFile, "admin-token-file", "",
		"file with a secret that operators must send (cartwheelctl --token-file), at least 22 characters; may be replaced at any time.\n"+
			"It protects neither the data nor the calls between nodes. "+
			"Without TLS anybody who sees the packets learns it")
	f.StringVar(&s.logLevel, "log-level", "info", "debug, info, warn or error")
	s.tls.registerFlags(f)
}

// envVarName returns the name of the environment variable for a flag.
func envVarName(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// setFlagsFromEnvironment sets flags that are not on the command line from environment variables. A
// misspelled one is an error. It returns those that resemble no flag: Kubernetes, for example, sets
// CARTWHEELD_PORT for a service of that name.
func setFlagsFromEnvironment(f *pflag.FlagSet, environ []string) (ignored []string, err error) {
	var errs []error
	var known []string
	f.VisitAll(func(flag *pflag.Flag) {
		name := envVarName(flag.Name)
		known = append(known, name)
		value, ok := spelling.Lookup(environ, name)
		if !ok || flag.Changed || flag.Name == "help" || flag.Name == "version" {
			return
		}
		if err := f.Set(flag.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		}
	})

	for _, name := range spelling.Unknown(environ, envPrefix, known) {
		if near := spelling.Nearest(name, known); near != "" {
			errs = append(errs, fmt.Errorf("the environment variable %s is unknown: %s is meant?", name, near))
		} else {
			ignored = append(ignored, name)
		}
	}
	return ignored, errors.Join(errs...)
}

// flagErrors are the mistakes in the settings.
type flagErrors []error

func (e *flagErrors) addIf(wrong bool, format string, args ...any) {
	if wrong {
		*e = append(*e, fmt.Errorf(format, args...))
	}
}

// validate reports all mistakes in the settings, except those that package ring checks.
func (s *settings) validate() error {
	var errs flagErrors
	errs.addIf(s.id == "", "--id is required: the name of this node")

	s.listen = cmp.Or(s.listen, s.defaultListenAddress())
	errs = append(errs, s.checkAddresses()...)
	for _, q := range []struct {
		flag  string
		value int
	}{{"read-quorum", s.readQuorum}, {"write-quorum", s.writeQuorum}} {
		errs.addIf(s.replicas > 0 && q.value > s.replicas,
			"--%s is %d, and --replicas only %d", q.flag, q.value, s.replicas)
	}

	errs = append(errs, s.tls.validate()...)
	s.buckets = nil
	for _, text := range s.bucketFlags {
		b, err := store.ParseBucket(text)
		if err != nil {
			errs = append(errs, fmt.Errorf("--bucket: %w", err))
		}
		s.buckets = append(s.buckets, b)
	}

	errs = append(errs, s.checkStorageFlags()...)
	_, err := s.logger(io.Discard)
	errs = append(errs, err)

	errs.addIf(s.requestsMax <= 0, "--requests-max is %d, want more than 0", s.requestsMax)
	errs.addIf(s.connectionsMax <= 0, "--connections-max is %d, want more than 0", s.connectionsMax)
	errs.addIf(s.transferRate <= 0, "--transfer-rate is %d, want more than 0", s.transferRate)
	errs.addIf(s.hintRate <= 0, "--hint-rate is %d, want more than 0", s.hintRate)

	errs.addIf(s.batchKeys < 0 || s.batchKeys > 256, "--batch-keys is %d, want 0 to 256", s.batchKeys)
	errs.addIf(s.batchBytes < 1 || s.batchBytes > batchBytesMax,
		"--batch-bytes is %d, want 1 to %d", s.batchBytes, batchBytesMax)
	if s.admissionTarget, err = parseAdmissionTarget(s.admission); err != nil {
		errs = append(errs, err)
	}
	errs.addIf(s.hintSize == 0, "--hint-bytes is 0, want more")
	errs.addIf(s.checkInterval <= 0, "--check-interval is %v, want more than 0", s.checkInterval)

	errs.addIf(s.tombstoneEvery < 0 || s.tombstoneGrace < 0,
		"--tombstone-interval is %v and --tombstone-grace %v, want 0 or more", s.tombstoneEvery, s.tombstoneGrace)
	errs.addIf(s.repairInterval < 0, "--repair-interval is %v, want 0 or more", s.repairInterval)
	errs.addIf(s.replicaTimeout <= 0, "--replica-timeout is %v, want more than 0", s.replicaTimeout)
	return errors.Join(errs...)
}

// checkStorageFlags checks the settings of the storage.
func (s *settings) checkStorageFlags() (errs flagErrors) {
	var err error
	if s.durability, err = store.ParseDurability(s.durabilityName); err != nil {
		errs = append(errs, fmt.Errorf("--durability: %w", err))
	}
	errs.addIf(s.durability == store.DurabilityNone && !s.objectBuffer,
		"--durability none loses acknowledged writes when power is lost: it needs --object-buffer")
	errs.addIf(s.storage != "disk" && s.storage != "memory", "--storage is %q, want disk or memory", s.storage)
	errs.addIf(s.storage == "memory" && s.restore != "", "--restore needs --storage disk")
	errs.addIf(s.newCluster && (s.restore == "" || s.clusterName == "" || len(s.memberList()) == 0),
		"--new-cluster needs --restore, --cluster-name, and --members with the addresses of all nodes")

	for _, size := range []struct {
		flag               string
		value, least, most int
	}{
		{"cache-bytes", s.cacheSize, storage.CacheSizeBytesMin, storage.CacheSizeBytesMax},
		{"memtable-bytes", s.memtableSize, storage.MemtableSizeBytesMin, storage.MemtableSizeBytesMax},
	} {
		errs.addIf(size.value < size.least || size.value > size.most,
			"--%s is %d, want %d to %d", size.flag, size.value, size.least, size.most)
	}

	errs.addIf(s.flushAfter <= 0, "--flush-after is %v, want more than 0", s.flushAfter)
	errs.addIf(s.groupCommit < 0 || s.groupCommit > storage.GroupCommitMax,
		"--group-commit is %v, want 0 to %v", s.groupCommit, storage.GroupCommitMax)
	return errs
}

func (s *settings) memberList() (out []store.Member) {
	for _, m := range s.members {
		id, address, _ := strings.Cut(m, "=")
		out = append(out, store.Member{
			ID:      store.NodeID(strings.TrimSpace(id)),
			Address: strings.TrimSpace(address),
		})
	}
	return out
}

func (s *settings) logger(w io.Writer) (*slog.Logger, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(s.logLevel)); err != nil {
		return nil, fmt.Errorf("--log-level %q: want debug, info, warn or error", s.logLevel)
	}
	w = plaintext.NewEscapingWriter(w) // JSON leaves some control characters of keys as they are
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level})), nil
}

// parseAdmissionTarget returns the target latency for background work. It is negative for "off".
func parseAdmissionTarget(text string) (time.Duration, error) {
	if text == "off" {
		return -1, nil
	}
	target, err := time.ParseDuration(text)
	if err != nil || target <= 0 {
		return 0, fmt.Errorf("--admission is %q, want off or a duration above 0, such as 50ms", text)
	}
	return target, nil
}

// nodeRepairInterval converts the interval: 0 means "off" on the command line, but "default" in a
// node.Config.
func (s *settings) nodeRepairInterval() time.Duration {
	if s.repairInterval == 0 {
		return -1
	}
	return s.repairInterval
}

// fileSystem returns the file system for the data.
func (s *settings) fileSystem(log *slog.Logger) vfs.FS {
	if s.storage == "memory" {
		log.Warn("keeps all data in memory")
		return vfs.NewMem()
	}
	return vfs.Default
}

// clock returns the system clock, or a skewed one for experiments.
func (s *settings) clock(log *slog.Logger) clock.Clock {
	if s.clockSkew == "" {
		return clock.System
	}
	skewed := &clock.Followed{Base: clock.System, File: s.clockSkew}
	log.Warn("clock skewed by a file", "file", s.clockSkew, "err", skewed.Check())
	return skewed
}

// logSettings logs the settings at the start.
func (s *settings) logSettings(l *slog.Logger) {
	if len(s.ignoredEnvVars) > 0 {
		l.Warn("ignored environment variables that match no flag", "names", s.ignoredEnvVars)
	}
	for _, p := range s.ports() {
		if p.isExposed() {
			l.Warn("opened a port to other machines without authentication", "flag", p.flag, "address", p.address)
		}
	}

	l.Info("configured",
		"config", s.configFile,
		"build", build.Version(), "id", s.id, "listen", s.listen, "advertise", s.advertise,
		"members", s.members, "join", s.join, "data", s.data, "storage", s.storage, "partitions",
		s.partitions, "replicas", s.replicas,
		"read_quorum", s.readQuorum, "write_quorum", s.writeQuorum, "buckets", s.bucketFlags,
		"cache_bytes", s.cacheSize, "memtable_bytes", s.memtableSize, "hint_bytes", s.hintSize,
		"hint_rate", s.hintRate, "batch_keys", s.batchKeys, "batch_bytes", s.batchBytes,
		"replica_timeout", s.replicaTimeout,
		"repair_interval", s.repairInterval, "check_interval", s.checkInterval,
		"tombstone_interval", s.tombstoneEvery, "tombstone_grace", s.tombstoneGrace, "restore",
		s.restore, "durability", s.durabilityName, "object_buffer", s.objectBuffer, "flush_after",
		s.flushAfter, "group_commit", s.groupCommit, "clock_skew", s.clockSkew, "requests_max",
		s.requestsMax, "connections_max", s.connectionsMax, "transfer_rate", s.transferRate,
		"admission", s.admission, "debug_listen", s.debugListen, "http_listen", s.httpListen,
		"http_plaintext", s.httpPlaintext, "allow_unauthenticated", s.allowUnauthenticated,
		"admin_listen", s.adminListen, "admin_token_file", s.adminTokenFile, "log_level", s.logLevel,
		"tls_cert", s.tls.files.Cert, "tls_key", s.tls.files.Key, "tls_ca", s.tls.files.CA,
		"tls_client_cert_optional", s.tls.optional,
		"tls_peer_names", s.tls.guard.Peers, "tls_admin_names", s.tls.guard.Admins)
}

// rootCommand returns the command line.
func rootCommand(s *settings, environ []string, serve func(*cobra.Command) error) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cartwheeld --id n1 (--members n1=host:port,n2=host:port,... | --join host:port,... --advertise host:port)",
		Short: "Run a node of the store",
		Long: "Run a node of a Dynamo-style store. Start the first nodes of a cluster with the same --members, --partitions and\n" +
			"--replicas, and later ones with --join. Every flag can also be set by an environment variable, --read-quorum by " + envPrefix + "READ_QUORUM,\n" +
			"and in a file, see --config. 'cartwheeld local' runs a whole cluster on this machine.",
		Version: build.Version(),
		Args: func(cmd *cobra.Command, args []string) error {
			return withHelpHint(cobra.NoArgs(cmd, args))
		},
		SilenceUsage:      true,
		SilenceErrors:     true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			s.ignoredEnvVars, err = setFlagsFromEnvironment(cmd.Flags(), environ)
			if ferr := setFlagsFromFile(cmd.Flags(), s.configFile); ferr != nil {
				// validate would report settings from the file as missing
				return withHelpHint(errors.Join(err, ferr))
			}
			if err = errors.Join(err, s.validate()); err != nil {
				return withHelpHint(err)
			}
			return serve(cmd)
		},
	}

	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return withHelpHint(spelling.Flag(err, cmd.Flags()))
	})
	cmd.SetVersionTemplate(build.Template)
	s.registerFlags(cmd.Flags())
	manual.Add(cmd)
	manual.HideSwitchValues(cmd)
	return cmd
}

// withHelpHint adds to an error where to find help. nil stays nil.
func withHelpHint(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\n'cartwheeld --help' lists the flags, 'cartwheeld local' runs a cluster without any", err)
}
