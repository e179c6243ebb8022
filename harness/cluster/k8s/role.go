package k8s

import (
	"context"
	"fmt"
	"strings"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
)

// A Right is one rule of an RBAC role.
type Right struct {
	kube.Resource
	Verbs        []string
	OnlyForFault string // the only fault that needs it; empty: every run does
}

// Rights lists the permissions that the user needs for an attached or an own cluster. Our pods
// need none.
func Rights(attached bool) []Right {
	verbs := strings.Fields
	all := []Right{
		{kube.Pods, verbs("get list create delete"), ""},
		{kube.Resource{Name: "pods/exec"}, verbs("get create"), ""},
		{kube.Resource{Name: "pods/log"}, verbs("get"), ""},
	}
	if !attached {
		return append(all, Right{kube.StatefulSets, verbs("list create delete"), ""})
	}
	return append(all,
		Right{kube.StatefulSets, verbs("get"), ""},
		Right{kube.Resource{Name: "pods/eviction"}, verbs("create"), "kill=drain"},
		Right{kube.Nodes, verbs("get list patch"), "kill=drain"})
}

// Role writes the rights as YAML for "kubectl apply": a Role, and a ClusterRole if one is needed.
func Role(name, namespace string, rights []Right) string {
	rules := map[bool]string{} // by whether they are global
	for _, r := range rights {
		if r.OnlyForFault != "" {
			rules[r.Global] += "  # only for " + r.OnlyForFault + "\n"
		}
		rules[r.Global] += fmt.Sprintf("  - {apiGroups: [%q], resources: [%s], verbs: [%s]}\n",
			r.Group, r.Name, strings.Join(r.Verbs, ", "))
	}

	const form = "apiVersion: rbac.authorization.k8s.io/v1\nkind: %s\nmetadata: {name: %s}\nrules:\n%s"
	text := fmt.Sprintf(form, "Role", fmt.Sprintf("%s, namespace: %q", name, namespace), rules[false])
	if rules[true] != "" {
		text += "---\n" + fmt.Sprintf(form, "ClusterRole", name, rules[true])
	}
	return text
}

// MissingVerbs returns the verbs of the right that the client's user does not have.
func (r Right) MissingVerbs(ctx context.Context, c *kube.Client) (verbs []string, err error) {
	reviews := kube.Resource{Group: "authorization.k8s.io", Name: "selfsubjectaccessreviews", Global: true}
	resource, sub, _ := strings.Cut(r.Name, "/")
	for _, verb := range r.Verbs {
		asked := kube.Object{"group": r.Group, "resource": resource, "subresource": sub, "verb": verb}
		if !r.Global {
			asked["namespace"] = c.Namespace
		}
		var review struct{ Status struct{ Allowed bool } }
		question := kube.Object{"spec": kube.Object{"resourceAttributes": asked}}
		if err := c.Create(ctx, reviews, question, &review); err != nil {
			return nil, err
		}
		if !review.Status.Allowed {
			verbs = append(verbs, verb)
		}
	}
	return verbs, nil
}

// CheckPodAdmission returns an error if the namespace would reject the pods that inject faults.
func CheckPodAdmission(ctx context.Context, c *kube.Client, attached bool) error {
	const name = "cartwheel-dry-run"
	o := Options{Run: kube.Run{Name: name}, Tools: kube.Image{Name: name}}
	pod := New(o, docker.Options{ClockFile: "/clock/skew"}, o.Tools).podManifest(name)
	if attached {
		pod = o.helperPod(name, "")
	}
	return c.DryRunCreate(ctx, kube.Pods, pod)
}
