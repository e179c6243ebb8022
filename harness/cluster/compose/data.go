package compose

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/layout"
)

var (
	dataName = regexp.MustCompile(`(?i)[/_.-](data(dir|base)?|db|storage|state)\d*(/|$)|^/var/lib/`)
	// A start may write these, too.
	nonDataPathPattern = regexp.MustCompile(`(?i)^/etc/|\.d$|[/_.-](logs?|conf|config|certs?|tls|ssl|tmp)$|` +
		`/(node_modules|site-packages|\.?venv|\.(cache|cargo|gradle|m2|npm)|go/pkg)(/|$)`)
	scratchFile = regexp.MustCompile(`^/(dev|etc|run|var/(run|log|cache))/|\.(pid|pyc|sock)$|` +
		`/hsperfdata_|/docker-init$`)
	programFile = regexp.MustCompile(`\.(py|[cm]?js|ts|go|rs|rb|jar|class|exs?|erl|lua|php|sh|dll)$`)
	configFile  = regexp.MustCompile(`\.(conf|cfg|cnf|ini|toml|ya?ml|xml|properties|env|pem|crt|key|` +
		`sql|cql)$|(config|settings|peers)[^/]*$`)
)

// A dataMountCandidate is a mount that may hold a node's data.
type dataMountCandidate struct {
	source, target string
	hasFiles       bool     // it is a bind mount with files, perhaps of an earlier start
	configs        []string // those of them that look like configuration, as paths in the container
}

// inspectedEntriesMax limits how many entries of a bind mount are looked at.
const inspectedEntriesMax = 500

// checkSourceMayHoldData looks at the source of a bind mount. It reports false if that is no place
// for data.
func (c *dataMountCandidate) checkSourceMayHoldData() (possible bool) {
	if info, err := os.Stat(c.source); err != nil || !info.IsDir() {
		return err != nil
	}
	entries, files, programs := 0, 0, false

	// The callback returns no errors: what cannot be read is most likely a container's old data.
	_ = fs.WalkDir(os.DirFS(c.source), ".", func(name string, d fs.DirEntry, err error) error {
		switch entries++; {
		case entries > inspectedEntriesMax || programs:
			return fs.SkipAll
		case err != nil:
			files++
		case d.IsDir() || strings.HasPrefix(d.Name(), ".git"):
		default:
			files++
			programs = programFile.MatchString(name) ||
				d.Type().IsRegular() && isExecutableFile(filepath.Join(c.source, name))
			if configFile.MatchString(name) {
				c.configs = append(c.configs, path.Join(c.target, name))
			}
		}
		return nil
	})

	c.hasFiles = files > 0
	return !programs && (!c.hasFiles || files > len(c.configs) || dataName.MatchString(c.target))
}

func isExecutableFile(name string) bool {
	file, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	var magic [4]byte
	_, err = file.Read(magic[:])
	return err == nil && (string(magic[:]) == "\x7fELF" || string(magic[:3]) == "#!/")
}

// dataMountCandidates lists the mounts of a service that may hold its data.
func (f *File) dataMountCandidates(s types.ServiceConfig) (all []dataMountCandidate) {
	for _, v := range s.Volumes {
		c := dataMountCandidate{source: v.Source, target: path.Clean(v.Target)}
		nodes, others := f.countMountUsers(v.Source)
		switch {
		case v.ReadOnly || nonDataPathPattern.MatchString(c.target) || f.neededMounts[v.Source]:
		case nodes > 1 && others > 0 && !dataName.MatchString(c.target): // for exchanging files
		case v.Type == "volume",
			v.Type == "bind" && !isInDir(f.project.WorkingDir, v.Source) && c.checkSourceMayHoldData():
			all = append(all, c)
		}
	}
	return all
}

// countMountUsers counts the containers that mount a named volume or a path of this machine.
func (f *File) countMountUsers(source string) (nodes, others int) {
	mounts := func(v types.ServiceVolumeConfig) bool { return source != "" && v.Source == source }
	for name, s := range f.project.Services {
		switch {
		case !slices.ContainsFunc(s.Volumes, mounts):
		case slices.Contains(f.nodes, name):
			nodes += s.GetScale()
		default:
			others += s.GetScale()
		}
	}
	return nodes, others
}

func mountTargets(all []dataMountCandidate) (dirs []string) {
	for _, c := range all {
		dirs = append(dirs, c.target)
	}
	return dirs
}

// dataFilesFromTrial lists the files that a node wrote in the trial, and that may be data.
func (f *File) dataFilesFromTrial(s types.ServiceConfig) []string {
	seen, _ := f.trialObservation(s)
	return slices.DeleteFunc(slices.Clone(seen.Written), func(name string) bool {
		return scratchFile.MatchString(name) || nonDataPathPattern.MatchString(path.Dir(name))
	})
}

// likelyDataDirs returns those candidates that a node wrote in the trial. Many stores write nothing
// before the first request, so otherwise it returns those for which the file speaks.
func (f *File) likelyDataDirs(s types.ServiceConfig, all []dataMountCandidate) (dirs []string) {
	written, best := f.dataFilesFromTrial(s), 1
	for _, c := range all {
		named, evidence := dataName.MatchString(c.target), 0
		switch {
		case !named && slices.ContainsFunc(c.configs, func(name string) bool {
			return !slices.Contains(written, name)
		}): // without that file the node may start, but not as its author meant
		case slices.ContainsFunc(written, func(name string) bool { return isInDir(name, c.target) }):
			evidence = 4
		case named:
			evidence = 3
		case c.hasFiles && len(written) > 0:
		case configMentions(s, c.target) || s.WorkingDir == c.target:
			evidence = 2
		case !c.hasFiles && len(written) == 0:
			evidence = 1
		}

		if evidence > best {
			dirs, best = nil, evidence
		}
		if evidence == best {
			dirs = append(dirs, c.target)
		}
	}
	return dirs
}

// dataDirectory returns a node's data directory.
func (f *File) dataDirectory(s types.ServiceConfig, image container.Config) (string, error) {
	own := f.dataMountCandidates(s)
	if f.opts.Data != "" { // as for ports
		given, first := path.Clean(f.opts.Data), f.dataMountCandidates(f.project.Services[f.nodes[0]])
		if i := slices.Index(mountTargets(first), given); i >= 0 && len(own) == len(first) &&
			!slices.Contains(mountTargets(own), given) {
			return own[i].target, nil
		}
		return given, nil
	}

	dirs := f.likelyDataDirs(s, own)
	if len(dirs) == 0 {
		own = nil
		for _, dir := range slices.Sorted(maps.Keys(image.Volumes)) {
			dir = path.Clean(dir)
			mounted := func(v types.ServiceVolumeConfig) bool { return v.Target == dir }
			if !nonDataPathPattern.MatchString(dir) && !slices.ContainsFunc(s.Volumes, mounted) {
				own = append(own, dataMountCandidate{target: dir})
			}
		}
		dirs = f.likelyDataDirs(s, own)
	}

	if len(dirs) == 1 {
		return dirs[0], nil
	}

	why := fmt.Sprintf("has several volumes that may hold its data %v", dirs)
	if len(dirs) == 0 {
		why = "has no volume that holds only its data"
	}
	if written := f.dataFilesFromTrial(s); len(written) > 0 {
		why += ", and at its start wrote " + strings.Join(written[:min(3, len(written))], ", ")
	}
	return "", fmt.Errorf("service %s %s: name its data directory with --data", s.Name, why)
}

// mountsToEmpty lists the mounts of a node that start without the contents of their sources. A
// trial empties all candidates, so that its result does not depend on what earlier starts have
// left.
func (f *File) mountsToEmpty(s types.ServiceConfig, trial bool) []string {
	switch {
	case f.opts.Data != "":
		return nil
	case trial:
		return mountTargets(f.dataMountCandidates(s))
	}
	return f.likelyDataDirs(s, f.dataMountCandidates(s))
}

// dataLocationNote says where a node keeps its data.
func (f *File) dataLocationNote(s types.ServiceConfig, dir string) string {
	switch written := f.dataFilesFromTrial(s); {
	case dir != "":
		return "data in " + dir
	case f.opts.Data == layout.NoData:
		return "data only in memory"
	case len(f.roles) == 0:
		return "data in an unknown directory"
	case len(written) > 0 && f.roles.Of(s.Name).Data == "":
		return "no data directory, although it wrote " + written[0] + " (roles in a target file can name one)"
	}
	return "no data directory"
}

// existingDataNote says what becomes of files that may be old data.
func (f *File) existingDataNote(s types.ServiceConfig, emptied []string) (note string) {
	for _, c := range f.dataMountCandidates(s) {
		switch {
		case !c.hasFiles:
		case slices.ContainsFunc(emptied, func(dir string) bool { return isInDir(c.target, dir) }):
			note += "; " + c.target + " starts empty"
		default:
			note += "; " + c.target + " is copied with its files (--data would empty it)"
		}
	}
	return note
}
