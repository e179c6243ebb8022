package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/target"
	"cartwheel/internal/engine"
	"cartwheel/internal/runname"
	"cartwheel/internal/target/reference"
	"cartwheel/internal/target/thirdparty"
	"cartwheel/internal/text/secret"
)

// A job is a test together with the parts that cannot be serialized.
type job struct {
	engine.Test
	Made

	results, program   string // see [Config]
	keep, built        bool
	flagsErr           error           // what is wrong with Config.Flags
	referenceOnlyFlags []string        // flags that were given and that third-party stores lack
	pods               harness.Cluster // see [RunInPod]
	faults             []harness.Fault // see [engine.Env]
}

func (j job) hasExternalNodes() bool {
	return len(j.Attach) > 0 || j.NodesAt != "" || j.SSH != "" || j.There != nil
}

// usesReferenceStore reports whether the job's flags choose the reference store.
func (j job) usesReferenceStore() bool {
	return j.Store == nil && j.Client == "" &&
		(j.Target == target.OwnName || j.Target == "" && !j.hasExternalNodes() && len(j.Compose) == 0)
}

// hasDefaultTarget reports whether the job needs no --target: it starts the reference store.
func (j job) hasDefaultTarget() bool { return j.usesReferenceStore() && !j.hasExternalNodes() }

// placeholderStore returns a store of the job's kind, without reading a target file. It has the
// policies and defaults of that kind, but cannot run.
func (j job) placeholderStore() engine.Store { return newPlaceholderStore(!j.usesReferenceStore()) }

// placeholderStoreForPlan is [job.placeholderStore] for a stored run.
func placeholderStoreForPlan(p harness.Plan) engine.Store { return newPlaceholderStore(p.ThirdParty()) }

func newPlaceholderStore(thirdParty bool) engine.Store {
	if thirdParty {
		return thirdparty.Store{}
	}
	return reference.Store{Nodes: target.Own().Nodes}
}

// resolveTarget finds the store that a job names.
func (j job) resolveTarget() (s target.Store, err error) {
	switch {
	case j.Store != nil:
		s = *j.Store
	case j.Target == "" && !j.usesReferenceStore():
		if j.Client == "" {
			return s, errors.New("no client for these nodes: name a program (--client ./client.py) " +
				"or a store that is known (--target etcd)")
		}
		s = target.Store{Name: "the store", Least: 1}
		if len(j.Attach) == 1 {
			s.Name = j.Attach[0]
		} else if len(j.Compose) > 0 {
			s.Name = "" // that of the project
		}
	default:
		name := cmp.Or(j.Target, target.OwnName)
		if j.isFileTarget() && j.Dir != "" && !filepath.IsAbs(name) {
			name = filepath.Join(j.Dir, name)
		}
		if s, err = target.Named(name); err != nil && !usesCompose(s) { // see [job.withComposeNodes]
			return s, err
		}
	}

	// A user's file keeps its usual settings under --nodes-at and --compose, as in all releases.
	builtin := j.Target != "" && !j.isFileTarget()
	if len(j.Attach) > 0 || j.SSH != "" || builtin && (j.NodesAt != "" || len(j.Compose) > 0) {
		s = s.Attached()
	} else if _, version := target.Split(j.Target); version == "" && j.Image == "" && !j.hasExternalNodes() {
		s = s.InOwnImage()
	}
	if s, err = j.withComposeNodes(s); err != nil {
		return s, err
	}

	if j.Client != "" {
		words, err := bridge.Split(j.Client)
		if err != nil {
			return s, fmt.Errorf("client: %w", err)
		}
		s.Protocol, s.Connect, s.Copies = target.Program(words, j.Dir), nil, 0
	}
	return s.WithCommands(j.Ready, j.Quiescent)
}

// newEngineStore returns the engine.Store for a target description: the reference store's
// implementation or the third-party one.
func (j job) newEngineStore(s target.Store, secrets secret.Set) (engine.Store, error) {
	if s.Copies > 0 {
		return reference.Store{
			Name: s.Name, Nodes: s.Nodes, NodesMin: s.Least, Replicas: s.Copies, Target: s.Target,
		}, nil
	}
	if len(j.referenceOnlyFlags) > 0 {
		return nil, engine.Invalidf("%s: %s has no such setting%s",
			strings.Join(slices.Sorted(slices.Values(j.referenceOnlyFlags)), ", "), s.Name,
			thirdparty.KnownSettingsHint(s.Settings))
	}

	return thirdparty.Store{
		Name:          s.Name,
		Nodes:         s.Nodes,
		NodesMin:      s.Least,
		Model:         s.Promise,
		Protocol:      s.Protocol,
		Functions:     s.Functions,
		Settings:      s.Settings,
		AnySetting:    j.Client != "",
		Secrets:       secrets,
		Pace:          s.Pace,
		Claims:        s.Claims,
		Crashes:       s.Crashes,
		Dir:           j.Dir,
		Layout:        s.Layout,
		CustomConnect: func(r target.Run) harness.Target { return j.withRunnableCommands(s, r.Shell).Target(r) },
	}, nil
}

// attachCluster returns the externally managed nodes, or nil. It changes nothing.
func (j job) attachCluster(ctx context.Context, s target.Store, log *slog.Logger) (c harness.Cluster, err error) {
	switch {
	case j.hasExternalNodes() && j.Image != "":
		err = errors.New("--image is for nodes that the run starts: leave it out")
	case j.SSH != "" || j.SSHConfig != "":
		c, err = j.sshCluster(ctx, s.Port, log)
	case len(j.Attach) > 0 && j.NodesAt != "":
		err = errors.New("--attach and --nodes-at cannot be combined")
	case Simulated(j.Cluster) && (len(j.Attach) > 0 || j.NodesAt != ""):
		err = errors.New("running nodes are not simulated: leave --cluster out")
	case j.AllowDamage != "" && (len(j.Attach) == 0 || j.attachesToPods()):
		err = errors.New("--allow-damage is for Docker running containers (--attach)")
	case j.NodesAt != "" && j.Capture != "":
		err = errors.New("--capture needs containers: it cannot be combined with --nodes-at")
	case j.pods != nil:
		return j.pods, nil
	case j.attachesToPods():
		err = errNoKubernetes
	case len(j.Attach) > 0:
		c, err = docker.Attach(ctx, docker.Attachment{
			Run: runname.Unique(), At: j.Attach, Port: cmp.Or(j.Port, s.Port), Capture: j.Capture,
			Logger: log, AllowDamage: j.AllowDamage, Damage: s.Damage, Roles: s.Roles,
		})
	case j.NodesAt != "":
		c, err = parseNodeAddresses(j.NodesAt)
	default:
		return j.There, nil
	}
	if err != nil && !errors.Is(err, docker.ErrNoEngine) {
		err = engine.Invalidf("%w", err)
	}
	return c, err
}

// parseNodeAddresses reads "n1=HOST:PORT,n2=HOST:PORT".
func parseNodeAddresses(list string) (harness.Cluster, error) {
	at := make(map[harness.NodeID]string)
	for part := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, fmt.Errorf("nodes at %q: write NAME=HOST:PORT, with commas between", part)
		}
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("nodes at %q: %w", part, err)
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
			return nil, fmt.Errorf("nodes at %q: port %q is not a number from 1 to 65535", part, port)
		}
		if name == "" || at[harness.NodeID(name)] != "" {
			return nil, fmt.Errorf("nodes at %q: each node needs a unique name", part)
		}
		at[harness.NodeID(name)] = address
	}
	return fixed.New(at), nil
}
