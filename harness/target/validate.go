package target

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/yamlfile"
)

// fieldProblems lists what is wrong with the fields of a file.
type fieldProblems []fieldProblem

type fieldProblem struct{ field, message string }

func (p *fieldProblems) require(ok bool, field, format string, args ...any) {
	if !ok {
		*p = append(*p, fieldProblem{field, fmt.Sprintf(format, args...)})
	}
}

var (
	namePattern    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,47}$`)
	packagePattern = regexp.MustCompile(`^[a-z0-9][a-z0-9+.-]+$`)
)

const nodesMax = 64

// validate returns all problems of the fields.
func (f *targetFile) validate() (all fieldProblems) {
	all.require(namePattern.MatchString(f.Name), "name",
		"%q: a name has 1 to 48 letters, digits, '.', '-' and '_', and begins with a letter or digit", f.Name)
	f.checkClient(&all)
	for name, values := range f.Settings {
		all.require(len(values) > 0 && values[0] != thirdparty.AnyValue, "settings."+name,
			"list its values, beginning with the default")
	}

	for name := range f.Meanings {
		all.require(f.Settings[name] != nil, "meanings", "there is no setting %q", name)
	}

	for field, defaults := range map[string]map[string]string{"attached": f.Attached, "own-image": f.OwnImage} {
		for name, value := range defaults {
			all.require(thirdparty.Setting{Values: f.Settings[name]}.Allows(value), field+"."+name,
				"%q is not a value of the setting %q", value, name)
		}
	}

	for setting, promise := range f.Weaker {
		name, _, ok := strings.Cut(setting, "=")
		all.require(ok && f.Settings[name] != nil, "weaker", "%q: write NAME=VALUE of a setting", setting)
		_, err := harness.ParseConsistencyModel(promise)
		all.require(err == nil, "weaker", "%v", err)
	}

	f.checkClaims(&all)
	f.checkContainer(&all)
	f.checkDamage(&all)
	f.Crashes.Check(func(field string, err error) { all.require(false, "crashes."+field, "%v", err) })
	f.parseVariation(func(field string, err error) { all.require(false, field, "%v", err) })
	crash.ValidateEventPatterns(f.Events, func(name string, err error) {
		all.require(false, "events."+name, "%v", err)
	})
	f.checkModule(&all)
	f.checkLocalPathFields(&all)
	f.checkTemplates(&all)
	f.checkPublishedFindings(&all)

	for _, t := range f.durationFields(new(harness.TimeLimits)) {
		_, err := t.duration(thirdparty.DefaultSettings(f.settings()))
		all.require(err == nil, t.name, "%v", err)
	}
	return all
}

// checkContainer validates the fields that say how nodes are started.
func (f *targetFile) checkContainer(all *fieldProblems) {
	all.require(f.Image == "" || len(f.Packages) == 0, "packages", "set either image or packages")
	all.require(f.hasImageSource() || len(f.Command) == 0, "command",
		"it needs an image, Debian packages or a Go module")
	all.require(len(f.Packages) == 0 || len(f.Command) > 0, "packages", "a command is needed to start the store")
	for i, p := range f.Packages {
		all.require(packagePattern.MatchString(p), fmt.Sprintf("packages[%d]", i),
			"%q is not the name of a Debian package", p)
	}

	all.require(f.OldestVersion == "" || semver.IsValid(withGoVersionPrefix(f.OldestVersion)), "oldest-version",
		"%q: want a version such as 6.0", f.OldestVersion)
	all.require(f.Nodes >= 0 && f.Nodes <= nodesMax, "nodes", "%d: want 1 to %d", f.Nodes, nodesMax)
	usual := cmp.Or(f.Nodes, defaultNodes)
	all.require(f.Least >= 0 && f.Least <= max(0, usual), "least", "%d: want 1 to the number of nodes, %d",
		f.Least, usual)
	all.require(f.Port >= 1 && f.Port <= 65535 || f.Port == 0 && f.Compose != nil, "port",
		"%d: want the clients' TCP port, 1 to 65535", f.Port)
	all.require(f.Data == "" || f.isDiskless() || strings.HasPrefix(f.Data, "/") && f.Data != "/", "data",
		"%q: want the absolute path of a directory in the container, or none", f.Data)
	all.require(!f.isDiskless() || len(f.Damage.Files)+f.Damage.Nodes == 0, "damage",
		`a store with "data: none" has no files to damage`)
	for name, role := range f.Roles {
		all.require(!f.isDiskless() || !strings.HasPrefix(role.Data, "/"), "data",
			"none: but the role %s has the data directory %s", name, role.Data)
	}
	all.require(f.Pauses == "" || f.Pauses == "all" || f.Pauses == "main", "pauses",
		"%q: want all (every process of a node) or main (the container's first one)", f.Pauses)

	for path := range f.Files {
		all.require(strings.HasPrefix(path, "/") && !strings.HasSuffix(path, "/"), "files",
			"%q: want the absolute path of a file in the container", path)
	}
}

// checkModule checks the program that is built from a Go module.
func (f *targetFile) checkModule(all *fieldProblems) {
	all.require(f.Program == "" || namePattern.MatchString(f.Program), "program",
		"%q: want a file name without a directory", f.Program)
	if f.localProgramPath() != "" {
		all.require(len(f.Command) > 0, "command", "it is needed to start the program")
		return
	}
	if f.Module == "" {
		all.require(f.Program == "", "program", "it needs the field module")
		all.require(len(f.Tags) == 0, "tags", "they need the field module")
		return
	}

	path, version, pinned := strings.Cut(f.Module, "@")
	err := module.CheckImportPath(path)
	all.require(err == nil, "module", "%v", err)
	all.require(version != "" || !pinned && len(f.Packages) > 0, "module", "the version is missing: write %s@v1.2.3",
		path)
	all.require(f.Image == "" && f.Build == nil, "module", "set either image or module")
	all.require(len(f.Command) > 0, "module", "a command is needed to start its program")
}

// checkTemplates checks all texts that may contain templates.
func (f *targetFile) checkTemplates(all *fieldProblems) {
	nodes, settings := min(max(f.Nodes, defaultNodes), nodesMax), f.settings()
	checkTemplates := func(field string, texts ...string) {
		for _, text := range texts {
			err := checkTemplate(text, nodes, settings)
			all.require(err == nil, field, "%v", err)
		}
	}
	for _, text := range f.Files {
		checkTemplates("files", text)
	}

	for name, text := range f.Environment {
		checkTemplates("environment."+name, text)
	}

	checkTemplates("entrypoint", f.Entrypoint...)
	checkTemplates("command", f.Command...)
	checkTemplates("ready", f.Ready...)
	checkTemplates("quiescent", f.Quiescent...)
	checkTemplates("repair", f.Repair...)
	f.checkAdmin(all, checkTemplates)
	f.SSH.check(all, checkTemplates)
	for i, command := range f.Once {
		all.require(len(command) > 0, fmt.Sprintf("once[%d]", i), "the command is empty")
		checkTemplates(fmt.Sprintf("once[%d]", i), command...)
	}
}

// errorWithLineNumbers joins problems into one error, and adds line numbers. A missing field has no
// line.
func errorWithLineNumbers(root *yamlfile.Node, all fieldProblems) error {
	errs := make([]error, len(all))
	for i, p := range all {
		errs[i] = fmt.Errorf("%s: %s", p.field, p.message)
		if node := root.Find(p.field); node != nil {
			errs[i] = fmt.Errorf("line %d: %w", node.Line, errs[i])
		}
	}
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(errs...)
}
