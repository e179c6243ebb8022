package baseline

import (
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/internal/engine"
	"cartwheel/internal/engine/option"
	"cartwheel/internal/text/secret"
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
	p.addConfigChange(func(k *suite.Config) { k.Image, k.Overlay, k.Mutant = image, "", "" })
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
	p.addConfigChange(func(k *suite.Config) { k.Target, k.Image = versioned, "" })
	return p.validateBaselineConfig()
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
	p.addConfigChange(func(k *suite.Config) {
		dropSettings(k, names)
		k.Settings = strings.TrimPrefix(k.Settings+","+list, ",")
	})
	return p.validateBaselineConfig()
}

// validateBaselineConfig returns an error if a run is valid for the build under test, but not for
// the baseline.
func (p *preparation) validateBaselineConfig() error {
	if err := suite.Check(p.ApplyToConfig(p.current)); err != nil && suite.Check(p.current) == nil {
		return err
	}
	return nil
}

// dropSettings removes the named settings from a run.
func dropSettings(k *suite.Config, names []string) {
	kept := slices.DeleteFunc(strings.Split(k.Settings, ","), func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return slices.Contains(names, name)
	})
	k.Settings = strings.Join(kept, ",")
	for _, name := range names {
		if flag, _ := option.Lookup(name); flag.Setting {
			// A setting of the reference store may also have been given as a flag of its own.
			flag.FieldInConfig(k).SetZero()
		}
	}
}
