package docker

import "testing"

func TestFilesAreCopiedThroughLinksAndIntoNewDirectories(t *testing.T) {
	needEngine(t)
	ctx := t.Context()
	cli, err := connect(ctx)
	do(t, err)
	defer func() { _ = cli.Close() }()
	host, err := hostImage(ctx, cli, logger(t))
	do(t, err)
	do(t, scratch(ctx, cli, host, "copies", func(p *plan) error {
		r := p.toolbox("none")
		r.host.ReadonlyRootfs = false
		id, err := p.startAside(ctx, "n1", "store", r)
		do(t, err)
		_, err = execute(ctx, cli, id, "", "ln", "-s", "/etc", "/conf")
		do(t, err)
		do(t, p.copyInto(ctx, id, []Copy{
			{Target: "/conf/a", Content: "1"},
			{Target: "/conf/new/b", Content: "2"},
			{Target: "/new/c", Content: "3"},
		}))
		got, err := execute(ctx, cli, id, "", "cat", "/etc/a", "/etc/new/b", "/new/c")
		if got != "123" {
			t.Errorf("got %q", got)
		}
		return err
	}))
}
