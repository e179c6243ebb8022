package docker

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/layout"
)

func TestAttachedContainersGetRolesOnlyIfSomeLackThePort(t *testing.T) {
	all := parseContainers("p/db p-db-1 db 9",
		"p/db p-db-2 db 9", "p/gw p-gw-1 gw 80", "p/ui p-ui-1 ui 3", "p/spare p-spare gw")
	all[0].mounts = []container.MountPoint{{Type: "volume", Destination: "/data", RW: true}}
	all[1].mounts = all[0].mounts
	const withRoles = "[gw db db] [{gw [gw] true false} {db [db-1 db-2] false true}] []"

	for _, c := range []struct {
		attachment Attachment
		want       string // the services of the nodes, their roles, and the data outside
	}{
		{Attachment{At: []string{"p/db", "p/gw"}, Port: 80}, withRoles},
		{Attachment{At: []string{"p"}, Port: 80, Roles: layout.Roles{"gw": {Clients: true}, "db": {}}}, withRoles},
		{Attachment{At: []string{"p"}, Port: 80}, "[gw] [] [db]"},
		{Attachment{At: []string{"p"}, Port: 9}, "[db db] [] []"},
		{Attachment{At: []string{"p/gw", "p/spare"}, Port: 80}, "[gw spare] [] [db]"},
	} {
		selected, err := selectContainers(all, c.attachment)
		if err != nil {
			t.Fatal(err)
		}
		nodes, assigned, err := assignRoles(selected, c.attachment)
		if err != nil {
			t.Fatal(err)
		}

		if got := fmt.Sprint(serviceNames(nodes), assigned.Roles, otherServicesWithData(nodes, all)); got != c.want {
			t.Errorf("%v at port %d: got %s, want %s", c.attachment.At, c.attachment.Port, got, c.want)
		}
	}
}
