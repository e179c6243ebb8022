package target

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/secret"
	"cartwheel/internal/yamlfile"
)

// SecretValues returns the passwords, tokens and keys that a user's target file contains or refers
// to, which must be masked in all output. The error names the references whose variables are not
// set.
func (s Store) SecretValues() ([]string, error) {
	return slices.Clone(s.secrets.values), s.secrets.unsetErr
}

type fileSecrets struct {
	values   []string
	unsetErr error
}

// secretsIn returns the secrets of a file. It does not need a valid one, because errors quote the
// file.
func secretsIn(root *yamlfile.Node) fileSecrets {
	found, referred := secret.Set{}, secret.Set{}
	var texts []string
	var walk func(field, name string, n *yamlfile.Node)
	walk = func(field, name string, n *yamlfile.Node) {
		words := listItems(n)
		switch texts = append(texts, n.Text); {
		case field == "settings" && secret.IsEnumSetting(name, words):
			return
		case field == "attached" && secret.IsEnumSetting(name, listItems(root.Find("settings."+name))):
			return
		case n.Kind == yamlfile.Scalar && n.Text == thirdparty.AnyValue:
		case slices.Contains([]string{"environment", "build", "files", "settings", "attached"}, field):
			found.ExtractFromSetting(name, n.Text)
		case n.Kind == yamlfile.Scalar:
			found.ExtractFromScript(name, n.Text)
		case field != "once" && field != "prepare" || name != field: // those list whole commands
			found.Command(name, words)
			texts = append(texts, words...)
			if len(n.Items) > 0 && n.Items[0].Kind == yamlfile.Scalar {
				return
			}
		}

		for _, item := range n.Items {
			if item.Kind == yamlfile.List {
				name = "command"
			}
			walk(field, name, item)
		}

		for _, name := range n.Names {
			walk(field, name, n.Values[name])
		}
	}

	for _, field := range root.Names {
		if !slices.Contains([]string{"about", "meanings", "tried"}, field) &&
			!strings.HasPrefix(field, "x-") { // what an anchor there holds is found where it is used
			walk(field, field, root.Values[field])
		}
	}

	// In a request such as "GET /kv?key=$key", this is a variable. Advice about api must show it.
	maps.DeleteFunc(found, func(_, value string) bool { return value == "$key" })

	unsetErr := referred.Load(os.LookupEnv, texts...)
	found.AddForMasking(slices.Collect(maps.Values(referred))...)
	return fileSecrets{slices.Collect(maps.Values(found)), unsetErr}
}

// listItems returns the items of a list, which may be nil.
func listItems(list *yamlfile.Node) (texts []string) {
	if list != nil {
		for _, item := range list.Items {
			texts = append(texts, item.Text)
		}
	}
	return texts
}

// resolveSecrets replaces the references to secrets in a text by the values of their variables.
func resolveSecrets(text string) string {
	set := secret.Set{}
	_ = set.Load(os.LookupEnv, text) // [Store.SecretValues] reports those that are not set
	return set.ExpandReferences(text)
}

// resolveCertificatePaths makes the default paths of certificates and keys relative to a target
// file's folder.
func resolveCertificatePaths(settings []thirdparty.Setting, dir string) {
	locate := func(path *string) {
		if *path != "" && !filepath.IsAbs(*path) && !strings.HasPrefix(*path, "${") {
			*path = filepath.Join(dir, *path)
		}
	}
	for i := range settings {
		if s := &settings[i]; login.IsFileSetting(s.Name) {
			s.Values = slices.Clone(s.Values)
			locate(&s.Values[0])
			locate(&s.Attached)
			locate(&s.OwnImage)
		}
	}
}
