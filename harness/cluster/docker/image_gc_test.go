package docker

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
)

func TestImagesInUseAreNotRemoved(t *testing.T) {
	needEngine(t)
	cli, err := connectEngine(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()
	kind := fmt.Sprintf("test%d", os.Getpid())
	ours, theirs := "cartwheel-"+kind, "elsewhere-"+kind
	built := func(ref, from string) {
		t.Helper()
		if err := buildImage(t.Context(), cli, ref, kind, []buildContextFile{
			{name: "Dockerfile", mode: 0o644, data: []byte("FROM " + from + "\nCOPY name /\n")},
			{name: "name", mode: 0o644, data: []byte(ref)},
		}); err != nil {
			t.Fatal(err)
		}
	}
	named := func(ref, name string) {
		t.Helper()
		if err := cli.ImageTag(t.Context(), ref, name); err != nil {
			t.Fatal(err)
		}
	}
	names := func() (all []string) {
		t.Helper()
		images, err := cli.ImageList(context.Background(), image.ListOptions{
			Filters: filters.NewArgs(filters.Arg("label", labelImageKind+"="+kind)),
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, im := range images {
			all = append(all, im.RepoTags...)
		}
		slices.Sort(all)
		return all
	}
	t.Cleanup(func() {
		for _, name := range names() {
			if _, err := cli.ImageRemove(context.Background(), name,
				image.RemoveOptions{PruneChildren: true}); err != nil {
				t.Error(err)
			}
		}
	})
	built(ours+":idle", "scratch")
	named(ours+":idle", ours+":dev")
	built(ours+":renamed", "scratch")
	named(ours+":renamed", theirs+":kept")
	built(ours+":base", "scratch")
	built(theirs+":child", ours+":base")
	built(ours+":busy", "scratch")
	named(ours+":busy", ours+":busy-too")
	c, err := cli.ContainerCreate(t.Context(), &container.Config{
		Image: ours + ":busy",
		Cmd:   []string{"/name"},
	}, nil, nil, nil, "")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := cli.ContainerRemove(context.Background(), c.ID, container.RemoveOptions{}); err != nil {
			t.Error(err)
		}
	}()

	if n, err := removeImages(t.Context(), cli, labelImageKind+"="+kind); err != nil || n != 1 {
		t.Errorf("removed %d images, %v, want the idle one", n, err)
	}
	want := []string{ours + ":busy", ours + ":busy-too", theirs + ":child", theirs + ":kept"}
	if left := names(); !slices.Equal(left, want) {
		t.Errorf("left are %q, want %q", left, want)
	}
}
