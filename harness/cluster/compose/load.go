package compose

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
	"cartwheel/internal/secret"
)

// Options name the files, and what cannot be inferred from them.
type Options struct {
	Files    []string     // merged in order; a directory stands for the files that Compose finds there
	Services []string     // the nodes
	Without  []string     // services to leave out
	Port     int          // for clients, in the container
	Data     string       // the data directory in the container
	Roles    layout.Roles // the nodes, if they differ; Services must then be empty

	UsualPort int // of this kind of store; the file may have another
}

// A File is a loaded compose project.
type File struct {
	Name    string
	Nodes   int      // a trial may correct it, see [File.NeedsTrialStart]
	Fixed   bool     // it has fixed addresses, so only one copy can run at a time
	Secrets []string // to mask in all output
	// Layout names the nodes if they have roles. Only [File.PrivateCopy] knows all that hold data.
	Layout harness.Layout

	opts         Options
	project      *types.Project
	nodes        []string // names of services
	tiedServices []string // services of other images with as many containers
	notes        []string
	roles        layout.Roles // empty if all nodes are alike

	trialKey     string                        // in trials
	observations map[string]docker.Observation // by container; nil before the trial
	triedNodes   []string                      // the services that were nodes in the trial
	neededMounts map[string]bool               // bind mounts that nodes need with their files
}

// Load reads and checks a project. It needs no engine.
func Load(ctx context.Context, o Options) (*File, error) {
	f, secrets := &File{opts: o}, secret.Set{}
	err := f.loadProject(ctx, secrets)
	if err == nil {
		f.collectSecrets(secrets)
		err = errors.Join(f.loadCachedTrial(), f.checkSupported(), f.chooseNodes())
	}
	if err == nil {
		err = f.requireStatedRoles()
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", strings.Join(o.Files, ", "), err)
		return nil, secret.Error(err, secrets.Mask)
	}

	subnet, err := f.subnet()
	f.Name, f.Fixed = f.project.Name, subnet.IsValid()
	f.Secrets = slices.Collect(maps.Values(secrets))
	return f, err
}

// loadMu guards the global state of compose-go, which includes its logger.
var loadMu sync.Mutex

var unsetVariable = regexp.MustCompile(`The \\?"(\w+)\\?" variable is not set`)

func (f *File) loadProject(ctx context.Context, secrets secret.Set) error {
	loadMu.Lock()
	defer loadMu.Unlock()
	var warnings bytes.Buffer
	defer logrus.SetOutput(logrus.StandardLogger().Out)

	logrus.SetOutput(&warnings)
	files, err := expandDirectories(f.opts.Files)
	if err != nil {
		return err
	}

	options, err := cli.NewProjectOptions(files, cli.WithOsEnv, cli.WithEnvFiles(), cli.WithDotEnv,
		cli.WithDefaultProfiles(), cli.WithLoadOptions(func(o *loader.Options) {
			if o.Interpolate == nil { // the files are only being read
				return
			}
			lookup := o.Interpolate.LookupValue
			o.Interpolate.LookupValue = func(name string) (string, bool) {
				value, ok := lookup(name)
				if name != "PWD" {
					secrets.ExtractFromSetting(name, value)
				}
				return value, ok
			}
		}))
	if err != nil {
		return err
	}

	if list := options.Environment["COMPOSE_FILE"]; list != "" && len(f.opts.Files) == 1 &&
		files[0] != f.opts.Files[0] { // a directory
		options.ConfigPaths = nil
		separator := cmp.Or(options.Environment["COMPOSE_PATH_SEPARATOR"], ":")
		for name := range strings.SplitSeq(list, separator) {
			if !filepath.IsAbs(name) {
				name = filepath.Join(f.opts.Files[0], name)
			}
			options.ConfigPaths = append(options.ConfigPaths, name)
		}
	} else if len(files) == 1 {
		usual, _ := expandDirectories([]string{filepath.Dir(files[0])}) // none if the file has another name
		if len(usual) > 1 && usual[0] == filepath.Clean(files[0]) {
			f.notes = append(f.notes, filepath.Base(usual[1])+" is not used: to merge it, name the "+
				"directory in place of the file")
		}
	}

	if f.project, err = options.LoadProject(ctx); err != nil {
		return err
	}

	for _, m := range unsetVariable.FindAllStringSubmatch(warnings.String(), -1) {
		f.notes = append(f.notes, "the variable "+m[1]+" is not set, so it is empty")
	}

	f.notes = slices.Compact(slices.Sorted(slices.Values(f.notes)))
	all := f.project.AllServices()
	nodes := append(f.opts.Roles.Services(), f.opts.Services...)
	for _, name := range slices.Concat(nodes, f.opts.Without) {
		if _, ok := all[name]; !ok {
			return fmt.Errorf("there is no service %q, only %s",
				name, strings.Join(slices.Sorted(maps.Keys(all)), ", "))
		}
		if slices.Contains(nodes, name) && slices.Contains(f.opts.Without, name) {
			return fmt.Errorf("service %s cannot be both a node and left out", name)
		}
	}

	if f.project, err = f.project.WithServicesEnabled(nodes...); err != nil {
		return err
	}
	f.project = f.project.WithServicesDisabled(f.opts.Without...)
	return nil
}

// expandDirectories replaces each directory by its compose file and that file's override.
func expandDirectories(names []string) (files []string, err error) {
	for _, name := range names {
		if info, err := os.Stat(name); err != nil {
			return nil, err
		} else if !info.IsDir() {
			files = append(files, name)
			continue
		}
		for i, usual := range [][]string{cli.DefaultFileNames, cli.DefaultOverrideFileNames} {
			at := slices.IndexFunc(usual, func(base string) bool {
				_, err := os.Stat(filepath.Join(name, base))
				return err == nil
			})
			if at >= 0 {
				files = append(files, filepath.Join(name, usual[at]))
			} else if i == 0 {
				return nil, fmt.Errorf("the directory has none of %s", strings.Join(usual, ", "))
			}
		}
	}
	return files, nil
}

func (f *File) collectSecrets(set secret.Set) {
	for _, s := range f.project.Services {
		variables := []types.MappingWithEquals{s.Environment}
		if s.Build != nil {
			variables = append(variables, s.Build.Args)
		}
		for _, mapping := range variables {
			for name, value := range mapping.ToMapping() {
				set.ExtractFromSetting(name, value)
			}
		}
		set.Command("command", slices.Concat(s.Entrypoint, s.Command))
		if s.HealthCheck != nil {
			set.ExtractFromScript("healthcheck", strings.Join(s.HealthCheck.Test, " "))
		}
	}
	for _, s := range f.project.Secrets {
		content, _ := os.ReadFile(s.File) // the copy reports a missing file
		value := cmp.Or(string(content), s.Content, f.project.Environment[s.Environment])
		if value = strings.TrimSpace(value); value != "" {
			set.AddForMasking(value)
		}
	}
}
