package docker

import "testing"

func TestFilesAreCopiedThroughLinksAndIntoNewDirectories(t *testing.T) {
	needEngine(t)
	ctx := t.Context()
	cli, err := connectEngine(ctx)
	mustSucceed(t, err)
	defer func() { _ = cli.Close() }()

	host, err := ensureHostImage(ctx, cli, logger(t))
	mustSucceed(t, err)
	mustSucceed(t, withTemporaryRun(ctx, cli, host, "copies", func(p *podFactory) error {
		s := p.toolboxSpec("none")
		s.host.ReadonlyRootfs = false
		id, err := p.startSidecar(ctx, "n1", "store", s)
		mustSucceed(t, err)
		_, err = execInContainer(ctx, cli, id, "", "ln", "-s", "/etc", "/conf")
		mustSucceed(t, err)
		mustSucceed(t, p.copyInto(ctx, id, []Copy{
			{Target: "/conf/a", Content: "1"},
			{Target: "/conf/new/b", Content: "2"},
			{Target: "/new/c", Content: "3"},
		}))
		got, err := execInContainer(ctx, cli, id, "", "cat", "/etc/a", "/etc/new/b", "/new/c")
		if got != "123" {
			t.Errorf("got %q, want \"123\"", got)
		}
		return err
	}))
}
