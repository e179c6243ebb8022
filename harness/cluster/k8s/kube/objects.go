package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
)

// A Resource is a kind of object, in version v1 of its API group.
type Resource struct {
	Group  string // empty: the core group
	Name   string // plural, as in a role
	Global bool   // it is cluster-scoped
}

// The resources that runs use.
var (
	Pods         = Resource{Name: "pods"}
	ConfigMaps   = Resource{Name: "configmaps"}
	Nodes        = Resource{Name: "nodes", Global: true}
	Jobs         = Resource{Group: "batch", Name: "jobs"}
	StatefulSets = Resource{Group: "apps", Name: "statefulsets"}
)

// requestTimeout is the timeout of non-streaming requests.
const requestTimeout = 30 * time.Second

func (c *Client) newRequest(verb string, r Resource) *rest.Request {
	path := "/api/v1"
	if r.Group != "" {
		path = "/apis/" + r.Group + "/v1"
	}
	return c.rest.Verb(verb).AbsPath(path).
		NamespaceIfScoped(c.Namespace, !r.Global && c.Namespace != "").Resource(r.Name)
}

// sendJSON sends body as JSON, and decodes the response into the last argument. Either may be nil.
func sendJSON(ctx context.Context, q *rest.Request, what string, body, into any) error {
	if body != nil {
		data, err := json.Marshal(body)
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		q = q.Body(data)
	}

	result := q.Timeout(requestTimeout).Do(ctx)
	data, err := result.Raw()
	if err != nil {
		err = result.Error() // includes the server's message
	} else if into != nil {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// Create creates an object, and decodes the response into the last argument unless that is nil.
// Errors of all requests can be tested with package k8s.io/apimachinery/pkg/api/errors.
func (c *Client) Create(ctx context.Context, r Resource, object, into any) error {
	return sendJSON(ctx, c.newRequest(http.MethodPost, r), "create "+r.Name, object, into)
}

// DryRunCreate returns the error that Create would return, and creates nothing.
func (c *Client) DryRunCreate(ctx context.Context, r Resource, object any) error {
	q := c.newRequest(http.MethodPost, r).Param("dryRun", metav1.DryRunAll)
	return sendJSON(ctx, q, "create "+r.Name, object, nil)
}

// Get reads one object.
func (c *Client) Get(ctx context.Context, r Resource, name string, into any) error {
	return sendJSON(ctx, c.newRequest(http.MethodGet, r).Name(name), "get "+r.Name+"/"+name, nil, into)
}

// List reads the objects that a label selector matches. Into points to a slice.
func (c *Client) List(ctx context.Context, r Resource, selector string, into any) error {
	return sendJSON(ctx, c.newRequest(http.MethodGet, r).Param("labelSelector", selector),
		"list "+r.Name, nil, &struct{ Items any }{into})
}

// Patch changes an object by a JSON merge patch (RFC 7386).
func (c *Client) Patch(ctx context.Context, r Resource, name string, patch any) error {
	q := c.newRequest(http.MethodPatch, r).Name(name).
		SetHeader("Content-Type", string(types.MergePatchType))
	return sendJSON(ctx, q, "patch "+r.Name+"/"+name, patch, nil)
}

// Delete starts the deletion of an object and its dependents. A missing object is not an error.
func (c *Client) Delete(ctx context.Context, r Resource, name string) error {
	// Without a policy a Job would leave its pods behind.
	q := c.newRequest(http.MethodDelete, r).Name(name).
		Param("propagationPolicy", string(metav1.DeletePropagationBackground))
	if err := sendJSON(ctx, q, "delete "+r.Name+"/"+name, nil, nil); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}

// LogOptions choose a part of a pod's log.
type LogOptions struct {
	Container  string    // default: the only one
	Follow     bool      // stream until the container exits
	Since      time.Time // default: from the beginning
	Timestamps bool      // each line begins with the kubelet's time and a space
	Previous   bool      // the log of the container's previous process
}

// Logs opens what a pod has printed. The caller closes it.
func (c *Client) Logs(ctx context.Context, pod string, o LogOptions) (io.ReadCloser, error) {
	q := c.newRequest(http.MethodGet, Pods).Name(pod).SubResource("log").
		Param("container", o.Container).Param("follow", fmt.Sprint(o.Follow))
	if o.Timestamps {
		q = q.Param("timestamps", "true")
	}
	if o.Previous {
		q = q.Param("previous", "true")
	}
	if !o.Since.IsZero() {
		q = q.Param("sinceTime", o.Since.UTC().Format(time.RFC3339))
	}

	log, err := q.Stream(ctx)
	if err != nil {
		return nil, fmt.Errorf("log of %s: %w", pod, err)
	}
	return log, nil
}

// Await calls done five times a second until it returns true or an error, or until ctx ends.
func Await(ctx context.Context, done func() (bool, error)) error {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
