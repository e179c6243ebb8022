package docker

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// undroppableWrites are the writes of a store that a power loss cannot drop, see
// [harness.PowerCut].
type undroppableWrites struct{ outside, direct string }

// findUndroppableWrites inspects a frozen store. device is the number of its disk. The sidecar may
// read the store's files and descriptors, and sees no other container.
func (p *podFactory) findUndroppableWrites(
	ctx context.Context, n harness.NodeID, pod *pod, since time.Time, device uint64,
) (undroppableWrites, error) {
	id, err := p.startSidecar(ctx, n,
		"writes", processSidecarSpec(p.hostImage, pidNamespaceOf(pod.storeContainer()), []string{"sleep", "infinity"}))
	if err != nil {
		return undroppableWrites{}, err
	}
	defer removeContainer(ctx, p.cli, id)
	out, err := execInContainer(ctx, p.cli, id, "", inject.UndroppableWritesCommand(since, device)...)
	return summarizeUndroppableWrites(out), err
}

// nonDataFilePattern matches files that programs write besides their data.
var nonDataFilePattern = regexp.MustCompile(`^/(var/log|run)/|/(logs|hsperfdata_[^/]*)/|\.(pid|pyc)$`)

// summarizeUndroppableWrites names the first few directories of each kind in the output of
// [inject.UndroppableWritesCommand].
func summarizeUndroppableWrites(out string) undroppableWrites {
	dirs := map[string][]string{}
	for entry := range strings.SplitSeq(out, "\x00") {
		if kind, file, _ := strings.Cut(entry, " "); kind == "direct" || !nonDataFilePattern.MatchString(file) {
			dirs[kind] = append(dirs[kind], fmt.Sprintf("%q", path.Dir(file)))
		}
	}
	list := func(kind string) string {
		all := slices.Compact(slices.Sorted(slices.Values(dirs[kind])))
		return strings.Join(all[:min(len(all), 3)], ", ")
	}
	return undroppableWrites{list("outside"), list("direct")}
}
