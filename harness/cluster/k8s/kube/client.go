package kube

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"

	"github.com/spf13/pflag"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Options say how to use the current context.
type Options struct {
	Namespace  string // default: that of the context
	Production bool   // proceed even if the cluster looks like production
	Registry   string // images are pushed below this name, and the cluster pulls them
	Load       string // shell command that loads an image archive from its input
}

// Flags adds a flag for each option.
func (o *Options) Flags(f *pflag.FlagSet) {
	f.StringVar(&o.Namespace, "k8s-namespace", "",
		"Kubernetes: namespace to work in (default: that of the current context)")
	f.BoolVar(&o.Production, "k8s-production", false,
		"Kubernetes: go on even if the context or the namespace looks like production")
	f.StringVar(&o.Registry, "k8s-registry", "",
		"Kubernetes: push images to HOST/PATH, from where the cluster pulls them")
	f.StringVar(&o.Load, "k8s-load", "",
		"Kubernetes: shell command that loads the image archive on its standard input into the cluster (default with kind: kind's own)")
}

var (
	// ErrNoContext means that no Kubernetes is configured.
	ErrNoContext = errors.New("no Kubernetes context: set KUBECONFIG, or choose one with 'kubectl config use-context'")
	// ErrProduction means that the name of the context, cluster, server or namespace suggests
	// production.
	ErrProduction = errors.New("looks like production")
)

// A Client works in one namespace of one cluster.
type Client struct {
	Context   string // name of the context; empty in a pod
	Namespace string

	opts   Options
	config *rest.Config
	rest   *rest.RESTClient
}

// Connect reads the current context as kubectl does. In a pod without one it uses the pod's service
// account. It sends no request.
func Connect(o Options) (*Client, error) {
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(),
		&clientcmd.ConfigOverrides{})
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, ErrNoContext
	}

	raw, rerr := loader.RawConfig()
	namespace, _, nerr := loader.Namespace()
	if err := cmp.Or(err, rerr, nerr); err != nil {
		return nil, fmt.Errorf("read the Kubernetes context: %w", err)
	}

	c := &Client{Context: raw.CurrentContext, Namespace: cmp.Or(o.Namespace, namespace), opts: o, config: config}
	names := []string{c.Context, c.Namespace, config.Host}
	if current := raw.Contexts[c.Context]; current != nil {
		names = append(names, current.Cluster)
	}

	for _, name := range names {
		if productionNamePattern.MatchString(name) && !o.Production {
			return nil, fmt.Errorf("%q %w: add --k8s-production if you mean to test there", name, ErrProduction)
		}
	}

	// The default of five requests a second would make faults late.
	config.QPS, config.Burst, config.UserAgent = 100, 200, "cartwheel"
	config.WarningHandler = rest.NoWarnings{}
	if c.rest, err = rest.UnversionedRESTClientFor(dynamic.ConfigFor(config)); err != nil {
		return nil, fmt.Errorf("connect to Kubernetes: %w", err)
	}
	return c, nil
}

// productionNamePattern matches whole words only, so "product" and "delivery" pass.
var productionNamePattern = regexp.MustCompile(`(?i)(^|[^a-z])(production|prod|prd|live)([^a-z]|$)`)

// InNamespace returns a client for another namespace. With an empty one it lists all namespaces.
func (c *Client) InNamespace(namespace string) *Client {
	other := *c
	other.Namespace = namespace
	return &other
}
