package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s"
	"cartwheel/harness/engine"
)

// printRoleAndAccessChecks prints the RBAC role that a run needs. Check results are printed as YAML
// comments, so that the whole output can be piped to "kubectl apply".
func (a *app) printRoleAndAccessChecks(ctx context.Context, at attachFlags) error {
	c, set, err := a.k8s.Connect(strings.Join(at.selectors, ","))
	if err != nil {
		return err
	}

	name, rights := "cartwheel", k8s.Rights(set != "")
	if set != "" {
		name += "-attach"
	}

	a.print("%s\n# context %q, namespace %q", k8s.Role(name, c.Namespace, rights), c.Context, c.Namespace)
	var accessErr error
	found := func(what string, err error) {
		if err == nil {
			a.print("# ok       %s", what)
			return
		}
		a.print("# missing  %s: %s", what, strings.ReplaceAll(err.Error(), "\n", "\n#   "))
		accessErr = errors.New("tests cannot run in this namespace: provide what is marked as missing above")
	}

	for _, r := range rights {
		lacks, err := r.MissingVerbs(ctx, c)
		switch verbs := strings.Join(lacks, ", "); {
		case err != nil:
			return err
		case verbs == "":
			found("rights on "+r.Name, nil)
		case r.OnlyForFault != "":
			a.print("# limited  rights on %s: no %s without %s", r.Name, r.OnlyForFault, verbs)
		default:
			found("rights on "+r.Name, errors.New(verbs))
		}
	}

	found("admission of pods that inject faults", k8s.CheckPodAdmission(ctx, c, set != ""))
	found("a Docker Engine to build images", docker.Reachable(ctx))
	_, err = c.ImageLoadCommand()
	found("a way to load images", err)
	if set == "" {
		return accessErr
	}

	w, err := k8s.Find(ctx, c, set, at.port)
	if found("the pods of "+set, err); err == nil {
		for i, n := range engine.NodeNames(len(w.Pods)) {
			a.print("#          %s is pod %s, container %s, port %d", n, w.Pods[i], w.Container, w.Port)
		}
	}
	return accessErr
}

func (at attachFlags) onKubernetes() bool {
	return slices.ContainsFunc(at.selectors, func(to string) bool { return strings.HasPrefix(to, "k8s:") })
}
