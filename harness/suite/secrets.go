package suite

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness/bridge"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
)

// secrets returns the secrets to which the settings and commands refer, from the environment.
func (k Knobs) secrets() (secret.Set, error) {
	set := secret.Set{}
	if err := set.Load(os.LookupEnv, k.Settings, k.Client, k.Ready, k.Quiescent); err != nil {
		return set, fmt.Errorf("%w: %w", ErrKnobs, err)
	}
	return set, nil
}

// rewritten returns a command line with other words. It keeps the spelling if none has changed. A
// line that cannot be split is one word; its user reports the error.
func rewritten(line string, change func(words []string) []string) string {
	words, err := bridge.Split(line)
	if err != nil {
		change([]string{line})
		return line
	}
	changed := change(slices.Clone(words))
	if slices.Equal(changed, words) {
		return line
	}
	for i, word := range changed {
		changed[i] = Quoted(word)
	}
	return strings.Join(changed, " ")
}

// revealed returns the knobs with secrets in place of the references in their commands.
func (k Knobs) revealed(set secret.Set) Knobs {
	for _, line := range []*string{&k.Client, &k.Ready, &k.Quiescent} {
		*line = rewritten(*line, func(words []string) []string {
			for i, word := range words {
				words[i] = set.Reveal(word)
			}
			return words
		})
	}
	return k
}

// concealed moves the secrets of the knobs into the set, and leaves references in their place.
func (k Knobs) concealed(set secret.Set, known []target.Setting) (Knobs, error) {
	settings, afterSecret := listed(k.Settings), false
	for i, setting := range settings {
		name, value, ok := strings.Cut(setting, "=")
		if !ok && afterSecret {
			return k, fmt.Errorf("%w: commas separate settings: put a secret that has one into a "+
				"variable, and write --set 'NAME=${%sNAME}'", ErrKnobs, secret.Prefix)
		}
		if ok && !isChoice(known, name) {
			settings[i] = name + "=" + set.Setting(name, value)
		}
		afterSecret = settings[i] != setting
	}
	k.Settings = strings.Join(settings, ",")
	conceal := func(label, line string) string {
		return rewritten(line, func(words []string) []string { return set.Command(label, words) })
	}
	k.Client, k.Ready = conceal("client", k.Client), conceal("ready", k.Ready)
	k.Quiescent = conceal("quiescent", k.Quiescent)
	return k, nil
}

// isChoice reports whether a setting chooses among fixed values, which are no secrets.
func isChoice(known []target.Setting, name string) bool {
	return slices.ContainsFunc(known, func(s target.Setting) bool {
		return s.Name == name && len(s.Values) > 1 && !slices.Contains(s.Values, target.AnyValue)
	})
}

// published returns a store's settings without the secrets among their values.
func published(known []target.Setting) []target.Setting {
	all := slices.Clone(known)
	for i, s := range all {
		all[i].Values = slices.Clone(s.Values)
		for j, value := range s.Values {
			if value != target.AnyValue && !isChoice(known, s.Name) {
				all[i].Values[j] = secret.Hide(s.Name, value)
			}
		}
	}
	return all
}

// storedSettings returns the settings of a run as its plan has them. Secrets among the defaults are
// added to the set, but need no variable: the store's file has them.
func (s subject) storedSettings(k Knobs, real map[string]string) map[string]string {
	stored := target.Defaults(published(s.store.Settings))
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if stored[name] != real[name] && !isChoice(s.store.Settings, name) {
			s.secrets.Setting(name, real[name])
		}
	}
	for _, setting := range listed(k.Settings) {
		name, value, _ := strings.Cut(setting, "=")
		stored[name] = value
	}
	return stored
}

// maskLogs masks the secrets in the logs of a run's folder.
func maskLogs(dir string, set secret.Set) error {
	if len(set) == 0 {
		return nil
	}
	logs := filepath.Join(dir, filepath.Dir(clientsLog))
	files, err := os.ReadDir(logs)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, f := range files {
		err = errors.Join(err, maskFile(filepath.Join(logs, f.Name()), set))
	}
	return err
}

func maskFile(path string, set secret.Set) error {
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // it was only read
	to, err := os.Create(path + ".new")
	if err != nil {
		return err
	}
	r, w := bufio.NewReader(from), bufio.NewWriter(to)
	for err == nil {
		var lines []byte
		for err == nil && len(lines) < 64<<10 {
			var line []byte
			line, err = r.ReadBytes('\n')
			lines = append(lines, line...)
		}
		_, _ = w.WriteString(set.Mask(string(lines))) // Flush returns the error
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	if err := errors.Join(err, w.Flush(), to.Close()); err != nil {
		return err
	}
	return os.Rename(to.Name(), path)
}
