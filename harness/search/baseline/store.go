package baseline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/secret"
)

// A builtStore describes a store whose images are ready.
type builtStore struct {
	sources       storeSources
	secrets       secret.Set
	settingNames  []string // the names that the target file declares
	mounts        []string // the files of this machine that containers get
	prebuiltImage string   // the nodes' image, if the user's files name it without building it

	// inputDigests identify the code, the start configuration and the settings on any machine.
	inputDigests []string
	// artifactIDs identify the images of Dockerfiles, and mounted files. Two builds of one commit
	// may have different artifacts, for example because an image records the times of its files.
	artifactIDs []string
	// programIDs identify the contents of the nodes' images, and of mounted files.
	programIDs []string
}

// buildStore builds the images of the store that t describes.
func buildStore(ctx context.Context, t engine.Test, note func(string)) (s builtStore, err error) {
	store, image, err := launch.BuildStore(ctx, launch.Job{Test: t, Note: note})
	if err != nil {
		return s, err
	}
	if s.sources, err = readSources(t); err != nil {
		return s, err
	}

	secrets, _ := store.SecretValues() // BuildStore has checked them
	s.secrets = secret.FromEnvironment()
	s.secrets.AddForMasking(secrets...)
	if project := s.fingerprintConfig(t, store).Project; project != nil {
		err = s.fingerprintCompose(ctx, project)
	} else {
		err = errors.Join(s.fingerprintCode(ctx, store, image), s.fingerprintImageContents(ctx, image))
	}
	return s, err
}

func (s *builtStore) addInput(parts ...any) {
	s.inputDigests = append(s.inputDigests, digest(parts...))
}

// fingerprintConfig records the settings and how nodes start. It returns the nodes' options.
func (s *builtStore) fingerprintConfig(t engine.Test, store target.Store) docker.Options {
	settings := map[string]string{}
	maps.Copy(settings, thirdparty.DefaultSettings(store.Settings))
	s.settingNames = slices.Collect(maps.Keys(settings))
	for _, setting := range t.Settings {
		if name, value, ok := strings.Cut(setting, "="); ok {
			settings[name] = value
		}
	}

	s.addInput(s.sources.text, settings, string(t.Model), t.Ready, t.Quiescent+t.ReplicaRepair, fmt.Sprint(t.Nodes))
	o := store.Pods.Options(engine.Session{Terms: harness.Terms{Settings: settings}})
	if o.Custom != nil { // these fields may take values from the environment
		s.addInput(o.Custom.User, fmt.Sprint(o.Port), o.Custom.Env("n1", map[harness.NodeID]string{"n1": ""}))
	}
	return o
}

// fingerprintCode records what the image of a target file or of a built-in store contains.
func (s *builtStore) fingerprintCode(ctx context.Context, store target.Store, image string) error {
	from := s.sources
	if from.binary != "" {
		s.addInput(hashFiles(from.binary))
	}
	if from.module != "" {
		if err := s.fingerprintGoProgram(ctx); err != nil {
			return err
		}
	}

	switch {
	case from.context != "" || from.image != "" && len(from.codePaths()) > 0:
		s.artifactIDs = append(s.artifactIDs, image)
	case len(from.codePaths()) > 0:
		// Nothing to add: the target file names any packages of the image, and fingerprintConfig
		// has recorded that file's text.
	case store.Pods.Version == nil && strings.HasPrefix(image, "cartwheel-store:"):
		s.addInput(image) // the reference store's tag is a hash of its binary
	case from.image == "" && strings.HasPrefix(image, "cartwheel-"): // from packages or a module
		version, err := store.Pods.Version(ctx, image)
		s.addInput(store.Name, version)
		return err
	default:
		s.prebuiltImage = image
		return s.fingerprintPrebuiltImage(ctx, image)
	}
	return nil
}

// fingerprintGoProgram records the code of a Go program, by the contents of an image that has only
// that program. The nodes' own image is not used, because it may have Debian packages, which differ
// from machine to machine.
func (s *builtStore) fingerprintGoProgram(ctx context.Context) error {
	from := s.sources
	image, err := docker.LocalImage(ctx, docker.Local{Path: from.module, Program: from.program, Tags: from.tags})
	if err != nil {
		return err
	}
	contents, err := docker.ImageContents(ctx, image)
	s.addInput(contents)
	return err
}

// fingerprintPrebuiltImage records an image that was not built here. Its tag is not enough, because
// tags move.
func (s *builtStore) fingerprintPrebuiltImage(ctx context.Context, image string) error {
	contents, err := docker.ImageContents(ctx, image)
	s.addInput(image, contents)
	return err
}

// fingerprintImageContents records the contents of an image that nodes run.
func (s *builtStore) fingerprintImageContents(ctx context.Context, image string) error {
	contents, err := docker.ImageContents(ctx, image)
	s.programIDs = append(s.programIDs, contents)
	return err
}

// fingerprintCompose records the services of a compose file, without the paths of this machine.
func (s *builtStore) fingerprintCompose(ctx context.Context, project *docker.Project) error {
	for _, service := range project.Services {
		image := service.Config.Image
		if strings.HasPrefix(image, "cartwheel-build:") { // see [docker.DockerfileImage]
			s.artifactIDs = append(s.artifactIDs, image)
		} else if err := s.fingerprintPrebuiltImage(ctx, image); err != nil {
			return err
		} else if service.Node != "" {
			s.prebuiltImage = image
		}

		if service.Node != "" {
			if err := s.fingerprintImageContents(ctx, image); err != nil {
				return err
			}
		}

		for _, file := range service.Copies {
			if file.Source != "" {
				s.mounts = append(s.mounts, file.Source)
			}
			if file.EmptyDir != file.Target && (file.Source != "" || file.Content != "") {
				s.addInput(file.Target, file.Content)
				hash := hashFiles(file.Source)
				s.artifactIDs, s.programIDs = append(s.artifactIDs, hash), append(s.programIDs, hash)
			}
		}

		service.Config.Image, service.Copies, service.Volumes = "", nil, nil
		service.Config.Env = slices.Sorted(slices.Values(service.Config.Env))
		text, err := json.Marshal(service)
		if err != nil {
			return err
		}
		s.addInput(text)
	}
	return nil
}
