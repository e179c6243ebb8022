package compose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
)

// layoutAfterTrial returns the layout of a file and its last note, or its error. The image "all"
// declares /data.
func layoutAfterTrial(t *testing.T, o Options, behaviour observations) string {
	t.Helper()
	f, err := Load(t.Context(), o)
	if err != nil {
		return err.Error()
	}

	images := map[string]container.Config{}
	for name, s := range f.project.Services {
		if s.Image == "all" {
			images[name] = container.Config{Volumes: map[string]struct{}{"/data": {}}}
		}
	}
	observe := func(p *docker.Project) (observations, error) {
		seen := observations{}
		for _, s := range p.Services {
			if s.Node != "" || s.Guessed {
				seen[s.Name] = behaviour[layout.TrimInstanceSuffix(s.Name)]
			}
		}
		return seen, nil
	}
	if f.NeedsTrialStart() {
		if err := f.RunTrialStart(images, observe); err != nil {
			return err.Error()
		}
		if f, err = Load(t.Context(), o); err != nil {
			return err.Error()
		}
	}

	p, err := f.PrivateCopy(images)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(p.Layout, " ", p.Notes[len(p.Notes)-1])
}

func TestRolesAreInferredOnlyIfSomeNodesCannotServeClients(t *testing.T) {
	const (
		storage  = "db: {image: s, scale: 2, volumes: [/data]}, "
		gateway  = "gw: {image: s, ports: [80]}, "
		proxy    = "gw: {image: proxy, ports: [80], command: 'meta:7'}, "
		oneImage = "gw: {image: all, ports: [80], depends_on: [db]}, db: {image: all, scale: 2, ports: [9, 10]}, "
		router   = "gw: {image: s, ports: [80], command: 'db:9'}, "
		peer     = "db: {image: s, scale: 2, command: 'join gw:80', volumes: [/data]}"

		// Each role has its name, its nodes, whether it serves clients, and whether it holds data.
		twoRoles = "{[{gw [gw] true false} {db [db-1 db-2] false true}"
		noRoles  = "{[] []}"
		advice   = noRoles + " clients call every node: if they must call only gw, state roles"
	)
	port := Options{Port: 80}
	stated := func(db layout.Role) Options {
		return Options{Port: 80, Roles: layout.Roles{"gw": {Clients: true}, "db": db}}
	}

	for name, c := range map[string]struct {
		services string
		opts     Options
		dbPort   int
		want     string
	}{
		"one image":      {gateway + storage, port, 9, twoRoles + "] []}"},
		"no flags":       {router + storage, Options{}, 9, twoRoles},
		"exposed ports":  {gateway + "db: {image: s, scale: 2, expose: [9], volumes: [/data]}", port, 9, twoRoles},
		"one data flag":  {gateway + storage, Options{Port: 80, Data: "/data"}, 9, twoRoles},
		"named services": {proxy + storage, Options{Port: 80, Services: []string{"db", "gw"}}, 9, twoRoles},
		"a job and a UI": {
			proxy + storage + "job: {image: s}, ui: {image: u, ports: [3]}", port, 9, twoRoles + "] []}",
		},
		"a named host": {
			proxy + storage + "meta: {image: m, expose: [7]}", port, 9, twoRoles + " {meta [meta] false false}]",
		},
		"equal groups": {
			proxy + storage + "meta: {image: m, scale: 2}", port, 9, twoRoles + " {meta [meta-1 meta-2]",
		},
		"the image's data": {
			oneImage + "meta: {image: all, ports: [7, 8]}", port, 9, twoRoles + " {meta [meta] false false}]",
		},
		"only the gateway":  {oneImage, Options{Services: []string{"gw"}}, 9, "{[] [db]}"},
		"a load balancer":   {proxy + storage, port, 80, noRoles},
		"an unused proxy":   {proxy + storage, Options{}, 9, noRoles},
		"one published":     {gateway + storage, port, 80, noRoles},
		"ports by position": {gateway + "replica: {image: s, ports: [81]}", port, 0, noRoles},
		"a slow node":       {"seed: {image: s, ports: [80], volumes: [/data]}, " + storage, port, 9, noRoles},

		// Only a service without a volume is published, but each node has a port that clients can call.
		"observed own ports":      {gateway + storage, Options{}, 9, advice},
		"mutual peers":            {router + peer, Options{}, 9, advice},
		"exposed own ports":       {gateway + "replica: {image: s, expose: [81], volumes: [/data]}", port, 0, advice},
		"a seed without a volume": {"seed: {image: s, ports: [80]}, " + storage, port, 9, noRoles},

		"stated": {gateway + storage, stated(layout.Role{}), 80, twoRoles},
		"stated without data": {
			gateway + storage, stated(layout.Role{Data: layout.NoData}), 9, "[db-1 db-2] false false}",
		},
		"an unknown service": {gateway + storage, stated(layout.Role{Services: []string{"x"}}), 9, `no service "x"`},
		"an empty role":      {gateway, stated(layout.Role{}), 9, "no service is named after it"},
		"two roles":          {gateway, stated(layout.Role{Services: []string{"gw"}}), 9, "already has the role gw"},
		"a job with a role": {
			gateway + "job: {image: s}", stated(layout.Role{Services: []string{"job"}}), 9, "cannot have a role",
		},
		"a relative path":     {gateway + storage, stated(layout.Role{Data: "data"}), 9, "want the absolute path"},
		"no role for clients": {storage, Options{Roles: layout.Roles{"db": {}}}, 9, "no role serves clients"},
	} {
		t.Run(name, func(t *testing.T) {
			c.opts.Files = composeFolder(t, "services: {"+c.services+"}")
			got := layoutAfterTrial(t, c.opts, observations{
				"gw":   servingObservation(80),
				"db":   servingObservation(c.dbPort),
				"meta": servingObservation(7, "/tmp/raft/log"),
				"job":  {Exited: true},
				"seed": {Ports: []int{9, 80}},
			})
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
