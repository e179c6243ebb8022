package target

import (
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/target/thirdparty"
)

// WithCommands returns a copy of the store with new [Store.Ready] and [Store.Quiescent] commands.
// Each is split as in a shell and may contain templates. An empty one keeps the store's command.
func (s Store) WithCommands(ready, quiescent string) (Store, error) {
	parse := func(name, line string, into *[]string) error {
		if line == "" {
			return nil
		}
		words, err := s.parseCommand(line)
		if *into = words; err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	}

	err := errors.Join(parse("ready", ready, &s.Ready), parse("quiescent", quiescent, &s.Quiescent))
	if ready != "" && s.Pods != nil {
		pods, options := *s.Pods, s.Pods.Options
		pods.Options = func(r Run) docker.Options {
			o, settings := options(r), thirdparty.TemplateSettings(r.Terms)
			if o.Custom != nil {
				o.Custom.Ready = templateDataFunc(newNodeTemplateData).commandRenderer(s.Ready, settings)
				if j := o.Custom.Joining; j != nil {
					j.Custom.Ready = templateDataFunc(joiningTemplateData).commandRenderer(s.Ready, settings)
				}
			}
			return o
		}
		s.Pods = &pods
	}
	return s, err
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

// commandRenderer returns the function that fills the templates of a command for a node.
func (at templateDataFunc) commandRenderer(
	words []string, settings map[string]string,
) func(harness.NodeID, map[harness.NodeID]string) []string {
	return func(n harness.NodeID, members map[harness.NodeID]string) []string {
		return at(n, members, settings).renderAll(words...)
	}
}
