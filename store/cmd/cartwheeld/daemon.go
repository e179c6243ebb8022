package main

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/build"
	"cartwheel/store/machine"
	"cartwheel/store/metrics"
	"cartwheel/store/node"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
)

// shutdownGracePeriod is how long running calls may take when the daemon stops. After that, the
// daemon only waits for the node to close its databases.
const shutdownGracePeriod = 4 * time.Second

// streamWorkers is the number of reused goroutines that serve calls. A new goroutine has to grow
// its stack for each call, which took a ninth of the CPU time of puts and gets. If all are
// busy, further calls get new goroutines.
const streamWorkers = 64

// run runs the daemon until ctx ends. It then returns nil.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	var s settings
	cmd := rootCommand(&s, environ, func(cmd *cobra.Command) error {
		log, err := s.logger(stderr)
		if err != nil {
			return err
		}
		s.logSettings(log)
		s.adjustsGOMAXPROCS = !slices.ContainsFunc(environ, func(v string) bool {
			return strings.HasPrefix(v, "GOMAXPROCS=")
		})
		return serveRestartingOnDamage(cmd.Context(), s, log)
	})

	cmd.AddCommand(localClusterCommand(stdout, stderr))
	cmd.SetArgs(args)
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	return cmd.ExecuteContext(ctx)
}

// serveRestartingOnDamage serves a node until ctx ends. It restarts the node if its files are
// damaged.
func serveRestartingOnDamage(ctx context.Context, s settings, log *slog.Logger) error {
	if err := checkDataDir(s.data); err != nil {
		return err
	}

	syscall.Umask(groupAndOthers)
	s.fitConnectionLimits(openFilesLimit(), log)
	for {
		err := serve(ctx, s, log)
		if !errors.Is(err, errDamaged) || ctx.Err() != nil {
			return err
		}
		log.Warn("restarting to repair damaged files", "err", err)
		s.restore = ""
	}
}

// restoreBackup copies the backup of --restore, if any, to the data directory.
func (s *settings) restoreBackup(log *slog.Logger) (err error) {
	switch {
	case s.restore == "":
		return nil
	case !s.newCluster:
		err = storage.RestoreBackup(vfs.Default, s.restore, s.data)
	default:
		err = storage.RestoreIntoNewCluster(vfs.Default, s.restore, s.data, s.clusterName, store.NodeID(s.id),
			s.memberList())
	}

	if err == nil {
		log.Info("restored a backup", "from", s.restore, "data", s.data, "new_cluster", s.newCluster)
	}
	return err
}

// errDamaged ends a node whose files are damaged. The next start repairs them.
var errDamaged = errors.New("files of the node are damaged")

// uptimeBeforeRestartMin is the minimum uptime before a node restarts to repair damaged files.
const uptimeBeforeRestartMin = 10 * time.Second

// serve opens the node, serves it until ctx ends, and closes everything.
func serve(ctx context.Context, s settings, log *slog.Logger) (err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)

	secure, err := s.loadSecurity(log)
	if err != nil {
		return err
	}
	conns := newConnectionPool(log, secure.dial...)
	defer func() { err = errors.Join(err, conns.Close()) }()

	for _, m := range s.memberList() {
		// report a wrong address now, not when it is first used
		if _, err := conns.get(m.Address); err != nil {
			return fmt.Errorf("member %s: %w", m.ID, err)
		}
	}

	draw, err := newRand()
	if err != nil {
		return err
	}

	self := duplicateNodeDetector{id: s.id, address: s.advertisedAddress(), process: draw(), conns: conns}
	if err := self.check(ctx); err != nil {
		return err
	}

	servers, err := listen(s, log)
	if err != nil {
		return err
	}
	if err := s.restoreBackup(log); err != nil {
		return errors.Join(err, servers.closeUnusedListeners())
	}

	alive := health.NewServer()
	share := machine.NewShare()
	began := time.Now()
	memory := admission.NewMemory(debug.SetMemoryLimit(-1), func() time.Duration { return time.Since(began) })
	n, err := node.Open(node.Config{
		ID:                store.NodeID(s.id),
		Process:           self.process,
		Address:           s.advertise,
		Members:           s.memberList(),
		ClusterName:       s.clusterName,
		Seeds:             s.join,
		Partitions:        s.partitions,
		N:                 s.replicas,
		R:                 s.readQuorum,
		W:                 s.writeQuorum,
		Buckets:           s.buckets,
		Dir:               s.data,
		FS:                s.fileSystem(log),
		Clock:             s.clock(log),
		Now:               func() time.Duration { return time.Since(began) },
		Rand:              draw,
		ReplicaTimeout:    s.replicaTimeout,
		Durability:        s.durability,
		ObjectBuffer:      s.objectBuffer,
		FlushAfter:        s.flushAfter,
		InFlight:          s.requestsMax,
		Memory:            memory,
		AdmissionTarget:   s.admissionTarget,
		TransferRateBytes: s.transferRate,
		RepairInterval:    s.nodeRepairInterval(),
		CheckInterval:     s.checkInterval,
		TombstoneInterval: s.tombstoneEvery,
		TombstoneGrace:    s.tombstoneGrace,
		MemtableSizeBytes: s.memtableSize,
		CacheSizeBytes:    s.cacheSize,
		GroupCommit:       s.groupCommit,
		ShareSyncs:        s.groupCommit == 0,
		Pause:             time.Sleep,
		HintSizeBytesMax:  s.hintSize,
		HintRateBytes:     s.hintRate,
		Logger:            log,
		BatchKeys:         s.batchKeys,
		BatchBytes:        s.batchBytes,
		Peers:             conns.peerConnection,
		OnMembers: func(members []store.Member) {
			var addresses []string
			for _, m := range members {
				addresses = append(addresses, m.Address)
			}
			conns.closeAllExcept(s.join, addresses)
			share.SetMembers(addresses)
		},
		OnDrain: func(draining bool) { alive.SetServingStatus("", servingStatus(draining)) },
		OnDamage: func() {
			time.AfterFunc(uptimeBeforeRestartMin-time.Since(began), func() { end(errDamaged) })
		},
	})
	if errors.Is(err, syscall.EAGAIN) { // the directory is locked
		err = fmt.Errorf("another daemon runs with --data %s: stop it, or give each node a directory of its own: %w",
			s.data, err)
	}
	if err != nil {
		return errors.Join(err, servers.closeUnusedListeners())
	}
	if s.storage == "disk" {
		if err := restrictToOwner(s.data); err != nil {
			log.Error("other users may be able to read the data: give it to the node's user with chown", "err", err)
		}
	}

	shown := metrics.New(log)
	servers.register(n, memory, alive, append(secure.intercept, shown.Interceptor()),
		slices.Concat(rpc.ServerOptions(), secure.server, []grpc.ServerOption{
			grpc.ChainStreamInterceptor(shown.StreamInterceptor()),
			grpc.MaxRecvMsgSize(rpc.RequestSizeBytesMax), // see transport.LimitRequests
			grpc.NumStreamWorkers(streamWorkers),
		}))

	shown.Register(metrics.Source{Build: build.Version(), Status: n.Status, Engines: n.Engines}, servers.servers...)
	endDebug, err := startDebugServer(s, shown.Handler(), n, log)
	if err != nil {
		return errors.Join(err, servers.closeUnusedListeners(), n.Close())
	}

	endAPI, err := startHTTPAPI(s, n, secure, shown.Interceptor(), &servers.open, log)
	if err != nil {
		return errors.Join(err, endDebug(), servers.closeUnusedListeners(), n.Close())
	}

	beside, endBeside := context.WithCancel(ctx)
	var watches sync.WaitGroup
	watches.Go(func() { warnIfNoCluster(beside, n, s.join, log) })
	watches.Go(func() { self.watch(beside, end) })
	if s.adjustsGOMAXPROCS {
		watches.Go(func() { share.Keep(beside, log) })
	}

	err = servers.serve(ctx, log)
	endBeside()
	watches.Wait()
	alive.Shutdown() // health checks fail from now on
	var web errgroup.Group
	web.Go(endAPI) // concurrently with the gRPC servers, because both may be slow
	servers.stop()

	// Close the node last, because the metrics endpoint reads from it.
	err = errors.Join(err, web.Wait(), endDebug(), n.Close())
	servers.running.Wait()
	if cause := context.Cause(ctx); errors.Is(cause, errDamaged) || errors.Is(cause, errDuplicateNodeID) {
		err = errors.Join(err, cause)
	}
	return err
}

// servingStatus returns the health for load balancers. A node that is being drained is not serving,
// although other nodes still use it.
func servingStatus(draining bool) grpc_health_v1.HealthCheckResponse_ServingStatus {
	if draining {
		return grpc_health_v1.HealthCheckResponse_NOT_SERVING
	}
	return grpc_health_v1.HealthCheckResponse_SERVING
}

// newRand returns random numbers from a new, unique seed.
func newRand() (store.Rand, error) {
	var seed [32]byte
	if _, err := rand.Read(seed[:]); err != nil {
		return nil, fmt.Errorf("draw a seed: %w", err)
	}
	return func(names ...uint64) uint64 {
		b := seed[:]
		for _, n := range names {
			b = binary.BigEndian.AppendUint64(slices.Clip(b), n)
		}
		sum := sha256.Sum256(b)
		return binary.BigEndian.Uint64(sum[:])
	}, nil
}
