package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/powerloss"
)

// loopPod is an idle pod with its data on a loop device.
type loopPod struct {
	*pod
	factory *podFactory
	node    harness.NodeID
	device  string
}

// withLoopPods runs a test with pods of one run, each on a loop device of its own.
func withLoopPods(t *testing.T, nodes []harness.NodeID, test func(pods []loopPod)) {
	t.Helper()
	needEngine(t)
	ctx := t.Context()
	cli, err := connectEngine(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()

	tools, err := ToolsImage(ctx, logger(t))
	if err != nil {
		t.Fatal(err)
	}

	if err := withTemporaryRun(ctx, cli, tools, runName(t), func(p *podFactory) error {
		var pods []loopPod
		for _, n := range nodes {
			idle, err := p.startIdlePodOnLoopDevice(ctx, n)
			if err != nil {
				return err
			}
			pod := loopPod{pod: idle, factory: p, node: n}
			pod.device = p.disks.of(n).Device
			pods = append(pods, pod)
		}
		test(pods)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func (p loopPod) script(t *testing.T, id, script string) string {
	t.Helper()
	out, err := execInContainer(t.Context(), p.factory.cli, id, "", "bash", "-ec", script)
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return strings.TrimSpace(out)
}

func (p loopPod) inStore(t *testing.T, script string) string {
	t.Helper()
	return p.script(t, p.storeContainer(), script)
}

func (p loopPod) inKeeper(t *testing.T, script string) string {
	t.Helper()
	return p.script(t, p.factory.containerName(peer{node: p.node}, diskKeeperRole), script)
}

// The test tries the guard only on a second loop device that it has created. If the guard were
// broken, trying any other directory would shut down one of the machine's disks.
func TestOnlyTheRunsOwnLoopDeviceIsShutDown(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"other", "own"}, func(pods []loopPod) {
		other, own := pods[0], pods[1]
		own.inKeeper(t, "mkdir /tmp/other; mount -t ext4 "+other.device+" /tmp/other")
		refuses := func(when, want, op string) {
			t.Helper()
			_, err := own.factory.disks.sendRequest(t.Context(), own.node, powerloss.Request{Op: op, Dir: "/tmp/other"})
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", when, err, want)
			}
			other.inStore(t, "echo alive >/data/file; sync /data/file")
		}
		refuses("another device", "refused to shut down", powerloss.Shutdown)
		own.factory.disks.of(own.node).Device = other.device
		refuses("its number names another disk", "refused to shut down", powerloss.Shutdown)
		refuses("its number names another disk", "no longer holds this run's disk", powerloss.Cut)
	})
}

func TestPowerLossDropsWhatWasNotSynced(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"n1"}, func(pods []loopPod) {
		p, ctx := pods[0], t.Context()
		p.inStore(t, `cd /data
			for f in synced appended overwritten old-name; do printf old >$f; done
			sync -- * .
			printf new >>appended
			printf new | dd of=overwritten conv=notrunc status=none
			printf new >created
			mv old-name new-name`)
		cut, err := p.factory.cutPower(ctx, p.node, p.pod, 0)
		want := harness.PowerCut{FilesBefore: 5, BytesBefore: 18, FilesAfter: 4, BytesAfter: 12, SyncedKept: true}
		if err := errors.Join(err, p.factory.startContainer(ctx, p.storeContainer())); err != nil || cut != want {
			t.Fatalf("got %+v, %v, want %+v", cut, err, want)
		}
		got := p.inStore(t, `cd /data; for f in $(ls -A); do printf '%s=%s ' $f $(<$f); done`)
		if want := "appended=old old-name=old overwritten=old synced=old"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestPowerLossThatIsCanceledLeavesNoFrozenStore(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"n1"}, func(pods []loopPod) {
		p := pods[0]
		ctx, cancel := context.WithCancel(t.Context())
		var watching sync.WaitGroup
		watching.Go(func() {
			defer cancel()
			for {
				if state, err := p.factory.cli.ContainerInspect(ctx, p.storeContainer()); err != nil ||
					state.State.Paused {
					return
				}
			}
		})

		_, err := p.factory.cutPower(ctx, p.node, p.pod, 0)
		cancel()
		watching.Wait()
		state := checkStillRunning(t.Context(), p.factory.cli, p.storeContainer())
		if !errors.Is(state, harness.ErrEnded) {
			t.Errorf("the store has not ended: %v, %v", err, state)
		}
	})
}

func TestLargeAlignedWriteTearsBetweenItsPages(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"n1"}, func(pods []loopPod) {
		p, ctx := pods[0], t.Context()
		p.inStore(t, `cd /data
			for f in {0..9}; do
				printf '%65536s' x | dd of=$f bs=64K iflag=fullblock status=none
			done`)

		cut, err := p.factory.cutPower(ctx, p.node, p.pod, 1)
		if err := errors.Join(err, p.factory.startContainer(ctx, p.storeContainer())); err != nil {
			t.Fatal(err)
		}

		kept := p.inStore(t, `cat /data/* | tr -d '\0' | wc -c`)
		if kept != fmt.Sprint(cut.TornBytes) || cut.TornBytes == 0 || cut.TornBytes >= cut.UnsyncedBytes {
			t.Errorf("the disk has kept %s bytes, want the part that was reported: %+v", kept, cut)
		}
	})
}

// Each line of a file fills a sector, and has its file's number, its own number and its age.
func TestTornWriteKeepsSomeUnsyncedSectorsAndAllSyncedOnes(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"n1"}, func(pods []loopPod) {
		p, ctx := pods[0], t.Context()
		p.inStore(t, `cd /data
			lines() { printf "%-511s\n" $(seq -f "$1:%g:$2" $3 $4); }
			for f in {0..29}; do lines $f old 0 11 >$f; done
			sync -- * .
			for f in {0..29}; do
				lines $f new 4 7 | dd of=$f bs=512 seek=4 conv=notrunc status=none
				for at in 12 20 28; do lines $f new $at $((at + 7)) >>$f; done
			done`)

		cut, err := p.factory.cutPower(ctx, p.node, p.pod, 1)
		if err := errors.Join(err, p.factory.startContainer(ctx, p.storeContainer())); err != nil || !cut.SyncedKept ||
			cut.UnsyncedKept || cut.TornBytes == 0 || cut.TornBytes >= cut.UnsyncedBytes {
			t.Fatalf("got %+v, %v; want synced data kept, and a part of the unsynced bytes", cut, err)
		}

		files := p.inStore(t, `cd /data
			for f in {0..29}; do tr '\0\n' '- ' <$f | fold -w 512 | cut -c-12 | xargs; done`)
		seen := map[string]bool{}
		for f, file := range strings.Split(files, "\n") {
			sectors := strings.Fields(file)
			if len(sectors) < 12 {
				t.Errorf("file %d has lost synced sectors: %s; want at least 12 sectors", f, file)
			}
			for i, sector := range sectors {
				part := map[int]string{0: "synced", 1: "overwritten", 2: "synced", 3: "tail"}[i/4]
				age := strings.TrimPrefix(sector, fmt.Sprintf("%d:%d:", f, i))
				seen[cmp.Or(part, "appended")+" "+strings.Replace(age, "------------", "0", 1)] = true
			}
		}

		delete(seen, "appended 0") // the kernel may write several pages as one
		want := []string{"appended new", "overwritten new", "overwritten old", "synced old", "tail 0", "tail new"}
		if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// Clean removes a dead run by its labels, as removeNodeObjects does here with one pod.
func TestRemovingAPodDetachesItsLoopDeviceAndNoOther(t *testing.T) {
	withLoopPods(t, []harness.NodeID{"gone", "stays"}, func(pods []loopPod) {
		gone, stays := pods[0], pods[1]
		image := gone.inKeeper(t, "stat -c %i /disk/image")
		attached := func() bool {
			inode := stays.inKeeper(t, "losetup -n -O BACK-INO "+gone.device+" 2>/dev/null || true")
			return inode == image
		}
		stays.inKeeper(t, "test -b "+gone.device)
		if !attached() {
			t.Fatalf("%s is not attached to inode %s", gone.device, image)
		}

		gone.factory.disks.forget(gone.node) // as if the harness had exited
		mustSucceed(t, gone.factory.cli.ContainerKill(t.Context(), gone.storeContainer(), "SIGKILL"))
		mustSucceed(t, gone.factory.checkDiskAttached(t.Context(), gone.node))
		if !attached() {
			t.Fatalf("%s was detached without the harness and the store, want its keeper to hold it", gone.device)
		}

		r := &runningCluster{cli: gone.factory.cli, factory: gone.factory}
		if err := r.removeNodeObjects(t.Context(), gone.node); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the device is detached", func() (bool, string) { return !attached(), gone.device })
		stays.inStore(t, "echo alive >/data/file; sync /data/file")
	})
}
