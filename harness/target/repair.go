package target

import (
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/thirdparty"
)

// parseRepair returns the mode that the words of the field repair stand for, and the name of a hook
// if they are one. Any other single word must be a path, so that a misspelled mode is not run.
func parseRepair[H any](
	words []string, hooks map[string]H, settings map[string]string,
) (mode harness.RepairMode, hook string, err error) {
	if len(words) == 0 {
		return harness.RepairAutomatic, "", nil
	}
	if len(words) > 1 || strings.Contains(words[0], "/") {
		return harness.RepairByOperator, "", nil
	}

	word, err := nodeTemplateData{Settings: settings}.render(words[0])
	_, isHook := hooks[word]
	switch {
	case err != nil || word == "automatic" || word == "":
		return harness.RepairAutomatic, "", err
	case word == "never":
		return harness.RepairNever, "", nil
	case isHook:
		return harness.RepairByOperator, word, nil
	}
	return "", "", fmt.Errorf("%q: write automatic, never, the name of a hook, or a command "+
		"(a program without arguments needs its path)", word)
}

// WithRepair returns a copy of the store with a new way of repair, which is split as in a shell. An
// empty line keeps the store's own.
func (s Store) WithRepair(line string) (Store, error) {
	if line == "" {
		return s, nil
	}

	words, err := s.parseCommand(line)
	if err != nil {
		return s, fmt.Errorf("repair: %w", err)
	}

	own := s.Claims
	s.setRepair(words)
	s.Claims = func(settings map[string]string) (c thirdparty.Claims, err error) {
		if own != nil {
			if c, err = own(settings); err != nil {
				return c, err
			}
		}
		if c.Repair, _, err = parseRepair(words, s.Admin.Hooks, settings); err != nil {
			return c, fmt.Errorf("--replica-repair %w", err)
		}
		c.Replication.Converges = c.Replication.Converges && c.Repair != harness.RepairNever
		return c, nil
	}
	return s, nil
}

// RepairsByHook reports whether the store is repaired by a hook under these settings.
func (s Store) RepairsByHook(settings map[string]string) bool {
	_, hook, _ := parseRepair(s.repairWords, s.Admin.Hooks, settings)
	return hook != ""
}

// setRepair sets the command or the hook with which an operator repairs the store.
func (s *Store) setRepair(words []string) {
	hooks := s.Admin.Hooks
	s.repairWords = words
	s.Repair = func(settings map[string]string) thirdparty.Hook {
		if _, hook, _ := parseRepair(words, hooks, settings); hook != "" {
			return hooks[hook]
		}
		return thirdparty.Hook{Run: templateCommand(words)}
	}
}
