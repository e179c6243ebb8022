package target

import (
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

// WithCommands returns a copy of the store with new Ready and Quiescent commands.
// Each is split as in a shell and may contain templates. An empty one keeps the store's command.
func (s Store) WithCommands(ready, quiescent string) (Store, error) {
	parse := func(name, line string, into *thirdparty.Command) ([]string, error) {
		if line == "" {
			return nil, nil
		}
		words, err := s.parseCommand(line)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		*into = templateCommand(words)
		return words, nil
	}

	readyWords, readyErr := parse("ready", ready, &s.Ready)
	_, quiescentErr := parse("quiescent", quiescent, &s.Quiescent)
	if ready != "" && s.Pods != nil {
		pods, options := *s.Pods, s.Pods.Options
		pods.Options = func(r engine.Session) docker.Options {
			o, settings := options(r), thirdparty.TemplateSettings(r.Terms)
			if o.Custom != nil {
				o.Custom.Ready = templateDataFunc(newNodeTemplateData).commandRenderer(readyWords, settings)
				if j := o.Custom.Joining; j != nil {
					j.Custom.Ready = templateDataFunc(joiningTemplateData).commandRenderer(readyWords, settings)
				}
			}
			return o
		}
		s.Pods = &pods
	}
	return s, errors.Join(readyErr, quiescentErr)
}

// parseCommand splits a command as a shell does, and checks its templates.
func (s Store) parseCommand(line string) ([]string, error) {
	words, err := bridge.Split(line)
	for _, word := range words {
		if err == nil {
			err = checkTemplate(word, max(s.Nodes, defaultNodes), s.Settings)
		}
	}
	return words, err
}

// templateCommand returns a command whose templates are filled for each node, or nil for no words.
func templateCommand(words []string) thirdparty.Command {
	if len(words) == 0 {
		return nil
	}
	return func(n harness.NodeID, members map[harness.NodeID]string, settings map[string]string) []string {
		return newNodeTemplateData(n, members, settings).renderAll(words...)
	}
}

// commandRenderer returns the function that fills the templates of a command for a node.
func (at templateDataFunc) commandRenderer(
	words []string, settings map[string]string,
) func(harness.NodeID, map[harness.NodeID]string) []string {
	return func(n harness.NodeID, members map[harness.NodeID]string) []string {
		return at(n, members, settings).renderAll(words...)
	}
}
