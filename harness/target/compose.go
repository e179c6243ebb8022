package target

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/internal/secret"
	"cartwheel/internal/yamlfile"
)

// This file accepts the spellings of the Compose specification (compose-spec/compose-spec,
// 05-services.md, 11-extension.md and 12-interpolation.md) for fields that it also has.

// rewriteComposeSpellings rewrites those spellings in a file to the ones that [targetFile] decodes.
func rewriteComposeSpellings(root *yamlfile.Node) (all fieldProblems) {
	if env := root.Values["environment"]; env != nil {
		normalizeEnvironment(env, &all)
	}

	for _, field := range []string{"image", "user", "port"} {
		if n := root.Values[field]; n != nil {
			n.Text = expandEnvironment(n.Text, field, &all)
		}
	}
	if n := root.Values["port"]; n != nil { // as in expose
		n.Text = strings.TrimSuffix(n.Text, "/tcp")
	}

	for _, field := range []string{"entrypoint", "command"} {
		if n := root.Values[field]; n != nil && n.Kind == yamlfile.Scalar && n.Text == "" {
			n.Kind = yamlfile.List
		}
	}

	if n := root.Values["ready"]; n != nil && len(n.Items) > 0 { // as in healthcheck.test
		word := func(text string) *yamlfile.Node {
			return &yamlfile.Node{Kind: yamlfile.Scalar, Line: n.Line, Text: text}
		}
		switch n.Items[0].Text {
		case "NONE":
			n.Items = nil
		case "CMD":
			n.Items = n.Items[1:]
		case "CMD-SHELL":
			n.Items = append([]*yamlfile.Node{word("/bin/sh"), word("-c")}, n.Items[1:]...)
		}
	}
	return all
}

// normalizeEnvironment rewrites the field environment to a mapping of final values. A name without
// a value takes that of the harness's own environment.
func normalizeEnvironment(env *yamlfile.Node, all *fieldProblems) {
	if env.Kind == yamlfile.List {
		items := env.Items
		for i, item := range items {
			all.require(item.Kind == yamlfile.Scalar && strings.IndexAny(item.Text, "=") != 0 && item.Text != "",
				fmt.Sprintf("environment[%d]", i), "write NAME=VALUE, or only NAME")
		}
		if len(*all) > 0 {
			return
		}

		env.Kind, env.Items, env.Values = yamlfile.Mapping, nil, map[string]*yamlfile.Node{}
		for _, item := range items {
			name, value, hasValue := strings.Cut(item.Text, "=")
			if env.Values[name] == nil { // the last value of a name wins
				env.Names = append(env.Names, name)
			}
			if item.Text = value; !hasValue {
				item.Kind, item.Text = yamlfile.Null, "null"
			}
			env.Values[name] = item
		}
	}
	env.Names = slices.DeleteFunc(env.Names, func(name string) bool {
		n := env.Values[name]
		all.require(name != "" && !strings.Contains(name, "="), "environment",
			"a name is empty or contains =: write NAME: VALUE, or a list of NAME=VALUE")
		if n.Kind != yamlfile.Null {
			n.Text = expandEnvironment(n.Text, "environment."+name, all)
			return false
		}
		value, set := os.LookupEnv(name)
		unset := !set && n.Text != "" // "NAME:" has always meant an empty value here
		n.Text = literalTemplate(value)
		return unset
	})
}

// literalTemplate returns a template whose result is the text.
func literalTemplate(text string) string { return strings.ReplaceAll(text, "{{", `{{"{{"}}`) }

// substitutionPattern matches ${NAME}, also with an operator and its argument, and the escape $${.
var substitutionPattern = regexp.MustCompile(
	`\$\$\{|\$\{([A-Za-z_]\w*)(?:(:?)([-+?])((?:\{\{.*?\}\}|\$\{[^}]*\}|[^}])*))?\}`)

// expandEnvironment substitutes variables of the harness's environment. Unlike Compose it leaves
// $NAME, $$ and a ${NAME} that is not set as they are, because files have always passed them on as
// text.
func expandEnvironment(text, field string, all *fieldProblems) string {
	return substitutionPattern.ReplaceAllStringFunc(text, func(match string) string {
		m := substitutionPattern.FindStringSubmatch(match)
		name, operator, argument := m[1], m[3], m[4]
		value, set := os.LookupEnv(name)
		set = set && (value != "" || m[2] == "")
		switch {
		case name == "":
			return "${"
		case operator == "" && (!set || strings.HasPrefix(name, secret.EnvPrefix)): // see [resolveSecrets]
			return match
		case operator == "-" && !set, operator == "+" && set:
			return expandEnvironment(argument, field, all)
		}
		all.require(set || operator != "?", field, "the variable %s is required: %s", name, argument)
		return literalTemplate(value)
	})
}

var daysAndWeeks = regexp.MustCompile(`[\d.]+[dw]`)

// parseDuration is [time.ParseDuration] with the units d and w, which Docker Compose also accepts.
func parseDuration(text string) (time.Duration, error) {
	return time.ParseDuration(daysAndWeeks.ReplaceAllStringFunc(text, func(part string) string {
		n, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		if strings.HasSuffix(part, "w") {
			n *= 7
		}
		return strconv.FormatFloat(24*n, 'f', -1, 64) + "h"
	}))
}

// composeFieldAdvice says what to write in place of fields of a compose file.
var composeFieldAdvice = map[string]string{
	"services":    "a target file describes one service; to test a compose project, use --compose",
	"env_file":    "list the variables in the field environment",
	"ports":       "name the client port in the field port",
	"expose":      "name the client port in the field port",
	"volumes":     "name the data directory in the field data, and put configuration into files",
	"configs":     "put the text into the field files",
	"healthcheck": "put its test into the field ready",
	"scale":       "write the number in the field nodes",
	"deploy":      "write the number of replicas in the field nodes",
}

// withComposeFieldAdvice adds advice to the error for an unknown field that compose files have.
func withComposeFieldAdvice(err error) error {
	for field, advice := range composeFieldAdvice {
		if strings.HasSuffix(err.Error(), fmt.Sprintf("unknown field %q", field)) {
			return fmt.Errorf("%w: %s", err, advice)
		}
	}
	return err
}
