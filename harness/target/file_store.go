package target

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

// defaultNodes is the number of nodes of a store that does not say how many it has. Three is the
// fewest in which a majority survives the loss of one.
const defaultNodes = 3

// timeLimitMax is the upper limit of startup, timeout, notice and settle.
const timeLimitMax = time.Hour

// settings lists the settings in the file, sorted by name.
func (f *targetFile) settings() []thirdparty.Setting {
	var all []thirdparty.Setting
	for _, name := range slices.Sorted(maps.Keys(f.Settings)) {
		all = append(all, thirdparty.Setting{
			Name: name, Values: f.Settings[name], Doc: f.Meanings[name], Attached: f.Attached[name],
			OwnImage: f.OwnImage[name],
		})
	}
	return all
}

func (f *targetFile) isDiskless() bool { return f.Data == layout.NoData }

// modelNamed returns the consistency model that a valid file names, perhaps by an alias.
func modelNamed(name string) harness.ConsistencyModel {
	model, _ := harness.ParseConsistencyModel(name) // an empty name gives an empty model
	return model
}

// toStore returns the store that a valid file describes. An empty version means the file's own.
func (f *targetFile) toStore(dir, version string, protocol thirdparty.Protocol) (Store, error) {
	s := Store{
		Name:         f.Name,
		Model:        modelNamed(f.Promises),
		Nodes:        f.Nodes,
		NodesMin:     max(1, f.Least),
		Protocol:     protocol,
		Functions:    f.Functions,
		Diskless:     f.isDiskless(),
		SurvivesWipe: f.Damage.survivesWipe(),
		Settings:     f.settings(),
		Claims:       f.claims,
		Crashes:      f.Crashes,
		Ready:        templateCommand(f.Ready),
		Quiescent:    templateCommand(f.Quiescent),
		Admin:        f.adminCommands(),
		Doc:          f.About,
		Port:         f.Port,
		Tried:        f.Tried,
		Untried:      f.Untried,
		Damage:       f.Damage.options(),
		SSH:          f.SSH.commands(),
		Published:    f.Published,
		Prepare:      f.Prepare,
		Known:        f.knownFailures,
		Roles:        f.Roles,
	}
	s.setRepair(f.Repair)

	if c, _ := f.claims(thirdparty.DefaultSettings(s.Settings)); c.Model != "" { // the file is valid
		s.Model = c.Model
	}

	s.Crashes.Events = f.Events
	for _, setting := range slices.Sorted(maps.Keys(f.Weaker)) {
		s.Weaker = append(s.Weaker, Weaker{setting, modelNamed(f.Weaker[setting])})
	}

	s.Variation = f.parseVariation(func(string, error) {}) // the file is valid
	if s.Nodes == 0 {
		s.Nodes = defaultNodes
	}
	if f.Startup+f.Timeout+f.Notice+f.Settle+f.Tombstones != "" {
		s.TimeLimits = f.timeLimits
	}

	if len(f.Client) == 0 {
		resolveCertificatePaths(s.Settings, dir)
	}

	origin, err := f.imageSource(version)
	origin.addLocalSources(f, dir)
	if err != nil {
		return Store{}, err
	}
	if f.hasImageSource() {
		s.Pods = &Pods{Image: origin.pullOrBuild, Options: f.containerOptions, Version: origin.storeVersion}
	}

	if f.Compose != nil {
		for i, name := range f.Compose.Files {
			f.Compose.Files[i] = resolvePath(dir, name)
		}
		s.composeTargetFile = f
		return s.WithCompose(Compose{})
	}
	return s, nil
}

// A durationField is a duration field of a file, and the destination of its parsed value.
type durationField struct {
	name, text string
	value      *time.Duration
}

func (f *targetFile) durationFields(p *harness.TimeLimits) []durationField {
	return []durationField{
		{"startup", f.Startup, &p.Startup},
		{"timeout", f.Timeout, &p.Timeout},
		{"notice", f.Notice, &p.Notice},
		{"settle", f.Settle, &p.Settle},
		{"tombstones", f.Tombstones, &p.Tombstones},
	}
}

// timeLimits returns the store's time limits for the given settings.
func (f *targetFile) timeLimits(settings map[string]string) (p harness.TimeLimits, err error) {
	for _, t := range f.durationFields(&p) {
		if *t.value, err = t.duration(settings); err != nil {
			return p, fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return p, nil
}

// duration fills the field's template and parses the result. An empty field is 0.
func (t durationField) duration(settings map[string]string) (time.Duration, error) {
	if t.text == "" {
		return 0, nil
	}

	text, err := nodeTemplateData{Settings: settings}.render(t.text)
	if err != nil {
		return 0, err
	}

	d, err := parseDuration(text)
	most := timeLimitMax
	if t.name == "tombstones" { // runs do not wait this long
		most = 10 * 365 * 24 * time.Hour
	}
	if err != nil || d < 0 || d > most {
		return 0, fmt.Errorf("%q: want a duration from 0s to %v, such as 30s", text, most)
	}
	return d, nil
}

// containerOptionsWith returns the container options of the store's nodes. They override those of
// the image.
func (f *targetFile) containerOptionsWith(at templateDataFunc, r engine.Session) docker.Options {
	settings := thirdparty.TemplateSettings(r.Terms)
	o := docker.Options{
		Port:   f.Port,
		Direct: f.Direct,
		Custom: &docker.Custom{
			User:          f.User,
			PauseMainOnly: f.Pauses == "main",
			Env: func(n harness.NodeID, all map[harness.NodeID]string) (env []string) {
				p := at(n, all, settings)
				for _, name := range slices.Sorted(maps.Keys(f.Environment)) {
					env = append(env, name+"="+p.renderAll(f.Environment[name])[0])
				}
				return env
			},
			Files: func(n harness.NodeID, all map[harness.NodeID]string) map[string]string {
				files := make(map[string]string, len(f.Files))
				for path, text := range f.Files {
					files[path] = at(n, all, settings).renderAll(text)[0]
				}
				return files
			},
			Ready: at.commandRenderer(f.Ready, settings),
		},
	}

	o.Damage = f.Damage.options()
	if !f.isDiskless() {
		o.Data = f.Data
	}
	if f.Restart != "" && f.Restart != "no" {
		o.Custom.RestartFor = r.Terms.TimeLimits.Startup
	}
	if f.Entrypoint != nil { // an empty one removes the image's
		o.Custom.Entrypoint = at.commandRenderer(f.Entrypoint, settings)
	}
	if len(f.Command) > 0 {
		o.Command = at.commandRenderer(f.Command, settings)
	}

	for _, step := range f.Once {
		o.Custom.Once = append(o.Custom.Once, at.commandRenderer(step, settings))
	}
	return o
}
