package launch

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
)

// sshCluster returns the cluster that --ssh names, still without the commands of its store.
func (j Job) sshCluster(ctx context.Context, port int) (*ssh.Cluster, error) {
	switch {
	case j.SSH == "":
		return nil, errors.New("--ssh-config needs the hosts, as in --ssh n1=USER@HOST,n2=USER@HOST")
	case len(j.Attach) > 0 || j.Cluster != "" && j.Cluster != "docker":
		return nil, errors.New("--ssh says where the nodes run: leave --attach and --cluster out")
	case j.Capture != "" || j.AllowDamage != "":
		return nil, errors.New("--capture and --allow-damage are for containers, not for --ssh")
	}

	o := ssh.Options{
		Config: j.SSHConfig, Port: cmp.Or(j.Port, port), ShaperBinary: docker.ShaperProgram, Logger: j.Logger,
	}
	if o.Config != "" && o.Config != "none" && !filepath.IsAbs(o.Config) {
		o.Config = filepath.Join(j.Dir, o.Config)
	}

	var err error
	if o.Hosts, err = ssh.ParseDestinations(j.SSH); err != nil {
		return nil, err
	}

	if j.NodesAt != "" {
		at, err := parseNodeAddresses(j.NodesAt)
		if err != nil {
			return nil, err
		}
		o.Addresses = map[harness.NodeID]string{}
		for _, n := range at.Nodes() {
			o.Addresses[n] = at.Address(n)
		}
	}
	return ssh.New(ctx, o)
}

// Hosts returns the cluster that a test with --ssh would run on, without starting it, and its
// store. The test need not name a store.
func Hosts(ctx context.Context, j Job) (_ harness.Cluster, store target.Store, err error) {
	if j.Target != "" {
		if store, err = j.resolveTarget(); err != nil {
			return nil, store, engine.Invalidf("%w", err)
		}
	}
	c, err := j.sshCluster(ctx, store.Port)
	if err != nil {
		return nil, store, engine.Invalidf("%w", err)
	}
	c.SetServiceCommands(store.Services(thirdparty.DefaultSettings(store.Settings)))
	return c, store, nil
}
