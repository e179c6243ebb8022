package baseline

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
)

// This file has the baselines that need no checkout: images, versions and settings.

func (p *preparation) useImage(image string, s storeSources) error {
	if len(s.compose) > 0 {
		return engine.Invalidf("--baseline %s: the compose file decides on images, so name a Git "+
			"revision instead", image)
	}
	if _, err := reference.ParseAnyReference(image); err != nil {
		return engine.Invalidf("--baseline %q is not the name of an image: %w", image, err)
	}
	p.Name = "image " + image
	p.addTestChange(func(t *engine.Test) { t.Image, t.Overlay, t.Mutant = image, "", "" })
	return nil
}

// isVersion matches versions such as 7, 3.5 and v1.2-alpine, but not Git's commit hashes or the
// usual branch names.
var isVersion = regexp.MustCompile(`^v?\d{1,4}([.-]|$)`).MatchString

var isCommitHash = regexp.MustCompile(`^[0-9a-f]{40,64}$`).MatchString

func (p *preparation) useVersion(name, version string) error {
	versioned := name + ":" + version
	if _, valid := target.Split(versioned); valid == "" || version == "HEAD" || isCommitHash(version) {
		return engine.Invalidf("--baseline %q: %s is not built from your repository, so name a "+
			"version such as 3.4, an image such as my-store:1.0, or settings", version, name)
	}
	p.Name = "version " + version
	p.addTestChange(func(t *engine.Test) { t.Target, t.Image = versioned, "" })
	return p.validateBaselineTest()
}

func (p *preparation) useSettings(list string) error {
	var names, shown []string
	for setting := range strings.SplitSeq(list, ",") {
		name, value, ok := strings.Cut(setting, "=")
		if !ok || name == "" {
			// The error does not show the text, which may be part of a password.
			return engine.Invalidf("--baseline: write settings as NAME=VALUE, separated by commas")
		}
		names, shown = append(names, name), append(shown, name+"="+secret.RedactSetting(name, value))
	}

	p.Name = "settings " + strings.Join(shown, ",")
	p.addTestChange(func(t *engine.Test) {
		dropSettings(t, names)
		t.Settings = append(t.Settings, strings.Split(list, ",")...)
	})
	return p.validateBaselineTest()
}

// validateBaselineTest returns an error if a run is valid for the build under test, but not for
// the baseline.
func (p *preparation) validateBaselineTest() error {
	check := func(t engine.Test) error {
		return launch.Check(context.Background(),
			launch.Job{Test: t, Store: p.Store, ExternalNodes: p.ExternalNodes})
	}
	if err := check(p.Apply(p.current)); err != nil && check(p.current) == nil {
		return err
	}
	return nil
}

// dropSettings removes the named settings from a run.
func dropSettings(t *engine.Test, names []string) {
	t.Settings = slices.DeleteFunc(slices.Clone(t.Settings), func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return slices.Contains(names, name)
	})
}
