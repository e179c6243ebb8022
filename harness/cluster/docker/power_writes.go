package docker

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// undroppableWrites are the writes of a store that a power loss cannot drop, see
// [harness.PowerCut].
type undroppableWrites struct {
	outside, direct string
	recordsOutside  bool
	mayBeOutside    bool // the records may be outside the disk, judging by what the files look like
	isFinal         bool // the records have been found, so that no later power loss needs to look
}

// findUndroppableWrites inspects a frozen store. The sidecar may read the store's files and
// descriptors, and sees no other container.
func (p *podFactory) findUndroppableWrites(
	ctx context.Context, n harness.NodeID, pod *pod, since time.Time,
) (undroppableWrites, error) {
	id, err := p.startSidecar(ctx, n,
		"writes", processSidecarSpec(p.hostImage, pidNamespaceOf(pod.storeContainer()), []string{"sleep", "infinity"}))
	if err != nil {
		return undroppableWrites{}, err
	}
	defer p.removeContainer(ctx, id)
	out, err := execInContainer(ctx, p.cli, id, "", inject.UndroppableWritesCommand(since, p.disks.of(n).Number)...)
	return summarizeUndroppableWrites(out), err
}

// A fileRank says how much the path of a file looks like that of a store's records.
type fileRank int

const (
	noRecords       fileRank = iota // a log in a directory for logs, or a file of the language's runtime
	unlikelyRecords                 // only its name or its directory is that of a log or a copy
	likelyRecords
)

var (
	runtimeFilePattern  = regexp.MustCompile(`/hsperfdata_[^/]*/|\.(pid|pyc)$`)
	logDirectoryPattern = regexp.MustCompile(`^/run/|/logs?/`)
	logOrCopyPattern    = regexp.MustCompile(`(?i)\b(log|out|err|requests|access|audit|trace|snapshot|backup)\b`)
	// recordLogPattern matches the names of write-ahead logs, which often end with ".log", too.
	recordLogPattern = regexp.MustCompile(`(?i)wal|journal|commit|record|data|^\d+\.`)
	keyPrefixPattern = regexp.MustCompile(harness.KeyPrefixPattern)
)

func rankFile(file string) fileRank {
	name, rank := path.Base(file), likelyRecords
	if logDirectoryPattern.MatchString(file) {
		rank--
	}
	if logOrCopyPattern.MatchString(name) && (rank < likelyRecords || !recordLogPattern.MatchString(name)) {
		rank--
	}
	if runtimeFilePattern.MatchString(file) {
		return noRecords
	}
	return rank
}

// recordEvidence says how much the files on one side of the disk look like records.
type recordEvidence struct {
	best, bestWithKeys fileRank
}

func weighFiles(files, withKeys []string) (e recordEvidence) {
	for _, file := range files {
		rank := rankFile(file)
		if e.best = max(e.best, rank); keyPrefixPattern.MatchString(file) || slices.Contains(withKeys, file) {
			e.bestWithKeys = max(e.bestWithKeys, rank)
		}
	}
	return e
}

// summarizeUndroppableWrites interprets the output of [inject.UndroppableWritesCommand]. Stores also
// write logs and state outside their data directory. Such files are taken for harmless only if a
// file on the disk looks more like records, by its name or by the keys in it.
func summarizeUndroppableWrites(out string) (w undroppableWrites) {
	files := map[string][]string{}
	for entry := range strings.SplitSeq(out, "\x00") {
		kind, file, _ := strings.Cut(entry, " ")
		files[kind] = append(files[kind], file)
	}

	inside, outside := weighFiles(files["inside"], files["keys"]), weighFiles(files["outside"], files["keys"])
	w.recordsOutside = outside.bestWithKeys == likelyRecords
	w.mayBeOutside = outside.bestWithKeys > inside.bestWithKeys ||
		outside.best > noRecords && outside.best >= inside.best && inside.bestWithKeys < likelyRecords
	w.isFinal = w.recordsOutside || !w.mayBeOutside && (inside.best == likelyRecords || inside.bestWithKeys > noRecords)

	w.direct = listDirectories(files["direct"])
	w.outside = listDirectories(slices.DeleteFunc(files["outside"], func(file string) bool {
		rank := rankFile(file)
		return rank == noRecords || rank == unlikelyRecords && !w.mayBeOutside
	}))
	return w
}

// listDirectories names the first few directories of files.
func listDirectories(files []string) string {
	var dirs []string
	for _, file := range files {
		dirs = append(dirs, strconv.Quote(path.Dir(file)))
	}
	slices.Sort(dirs)
	dirs = slices.Compact(dirs)
	return strings.Join(dirs[:min(len(dirs), 3)], ", ")
}
