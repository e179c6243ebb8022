package launch

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

// secrets returns the secrets to which the settings and commands refer, and the others of the
// environment.
func (j Job) secrets() (secret.Set, error) {
	set := secret.FromEnvironment()
	err := set.Load(os.LookupEnv, strings.Join(j.Settings, ","), j.Client, j.Ready, j.Quiescent,
		j.ReplicaRepair, j.Workload)
	if err != nil {
		return set, engine.Invalidf("%w", err)
	}
	return set, nil
}

// rewriteCommandLine applies change to the words of a command line. It keeps the original spelling
// if no word changed. A line that cannot be split is passed to change as an "sh -c" script and
// returned unchanged; the error is reported where the line is used.
func rewriteCommandLine(line string, change func(words []string) []string) string {
	words, err := bridge.Split(line)
	if err != nil {
		change([]string{"sh", "-c", line})
		return line
	}
	changed := change(slices.Clone(words))
	if slices.Equal(changed, words) {
		return line
	}
	for i, word := range changed {
		changed[i] = plaintext.ShellWord(word)
	}
	return strings.Join(changed, " ")
}

// withSecretValues returns the job with secrets in place of the references in its commands.
func (j Job) withSecretValues(set secret.Set) Job {
	for _, line := range []*string{&j.Client, &j.Ready, &j.Quiescent, &j.ReplicaRepair, &j.Workload} {
		*line = rewriteCommandLine(*line, func(words []string) []string {
			for i, word := range words {
				words[i] = set.ExpandReferences(word)
			}
			return words
		})
	}
	return j
}

var plainName = regexp.MustCompile(`^[\pL\d_.-]+$`).MatchString

// withSecretReferences moves the secrets of the job into the set, and leaves references in their
// place.
func (j Job) withSecretReferences(set secret.Set, known []thirdparty.Setting) (Job, error) {
	if !j.placeholderStore().Info().MayHaveSecrets { // for the reference store, "pw" is a quorum
		return j, nil
	}

	settings, afterSecret := slices.Clone(j.Settings), false
	for i, setting := range settings {
		name, value, ok := strings.Cut(setting, "=")
		// The error must not quote what may be the rest of a password.
		if i > 0 && (!ok || strings.ContainsAny(name, `@;&"`) || afterSecret && !plainName(name)) {
			previous, _, _ := strings.Cut(settings[i-1], "=")
			return j, engine.Invalidf("the setting after %q: write NAME=VALUE. Commas separate "+
				"settings, so put a value that has one into a variable, and write "+
				"--set 'NAME=${%sNAME}'", previous, secret.EnvPrefix)
		}
		if ok && !hasFixedChoices(known, name) {
			settings[i] = name + "=" + set.ExtractFromSetting(name, value)
		}
		afterSecret = settings[i] != setting
	}

	j.Settings = settings
	conceal := func(label, line string) string {
		return rewriteCommandLine(line, func(words []string) []string { return set.Command(label, words) })
	}
	j.Client, j.Ready = conceal("client", j.Client), conceal("ready", j.Ready)
	j.Quiescent, j.ReplicaRepair = conceal("quiescent", j.Quiescent), conceal("repair", j.ReplicaRepair)
	j.Workload = conceal("workload", j.Workload)
	return j, nil
}

// addTargetFileSecrets adds the secrets of a store's target file to the set.
func addTargetFileSecrets(set secret.Set, store target.Store) error {
	values, err := store.SecretValues()
	if set.AddForMasking(values...); err != nil {
		return engine.Invalidf("%s: %w", store.Name, err)
	}
	return set.Load(os.LookupEnv, slices.Collect(maps.Values(thirdparty.DefaultSettings(store.Settings)))...)
}

// hasFixedChoices reports whether a setting selects from fixed options, which are not secret.
func hasFixedChoices(known []thirdparty.Setting, name string) bool {
	return slices.ContainsFunc(known, func(s thirdparty.Setting) bool {
		return s.Name == name && secret.IsEnumSetting(name, s.Values)
	})
}

// settingsWithoutSecrets returns a store's settings without the secrets among their values.
func settingsWithoutSecrets(known []thirdparty.Setting) []thirdparty.Setting {
	all := slices.Clone(known)
	for i, s := range all {
		all[i].Values = secret.RedactValues(s.Name, s.Values)
		if !hasFixedChoices(known, s.Name) {
			all[i].Attached = secret.RedactSetting(s.Name, s.Attached)
			all[i].OwnImage = secret.RedactSetting(s.Name, s.OwnImage)
		}
	}
	return all
}

// redactedSettings returns the settings as they are stored in the plan, without secrets. Secret
// default values are added to the set, but need no variable, because the target file has them.
func (p preparedJob) redactedSettings(real map[string]string) map[string]string {
	stored := thirdparty.DefaultSettings(settingsWithoutSecrets(p.store.Settings))
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if stored[name] != real[name] && !hasFixedChoices(p.store.Settings, name) {
			p.Env.Secrets.ExtractFromSetting(name, real[name])
		}
	}
	for _, setting := range p.Test.Settings {
		name, value, _ := strings.Cut(setting, "=")
		stored[name] = value
	}
	return stored
}

// StoredSecrets returns the secrets that a stored run may contain. Earlier releases stored them in
// plain text. Referenced secrets are known only if their variables are set.
func StoredSecrets(p harness.Plan) secret.Set {
	set, w := secret.Set{}, p.Terms.Where
	_ = set.Load(os.LookupEnv, p.Repeat) // unset variables leave nothing to mask
	for name, value := range p.Terms.Settings {
		if !strings.Contains(value, "***") { // it is not masked already
			set.ExtractFromSetting(name, value)
		}
	}
	for _, line := range []string{w.Client, w.Ready, w.Quiescent, w.ReplicaRepair, p.Workload} {
		rewriteCommandLine(line, func(words []string) []string { return set.Command("command", words) })
	}
	return set
}
