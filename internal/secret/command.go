package secret

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets in the arguments of commands, and in shell scripts.

// A passwordFlagProgram is a family of programs whose way to take a password is known.
type passwordFlagProgram struct {
	names        *regexp.Regexp
	passwordFlag string // empty: it has none
	attached     bool   // the flag alone prompts, so the next word is no password

	// beforePassword matches the arguments that a password follows, each with a space before it.
	beforePassword *regexp.Regexp
}

func programNamePattern(names string) *regexp.Regexp {
	return regexp.MustCompile(`^(?:` + names + `)$`)
}

var (
	// For these programs, what follows -u is not USER:PASSWORD.
	nonLoginUFlagPrograms = &passwordFlagProgram{names: programNamePattern(`docker|podman|nerdctl|rsync|sort`)}
	knownPrograms         = []*passwordFlagProgram{
		nonLoginUFlagPrograms,
		{
			names: programNamePattern(`(redis|valkey|keydb)-(cli|benchmark)`), passwordFlag: "-a",
			beforePassword: regexp.MustCompile(`(?i) auth( \S+)?$`),
		},
		{
			names: programNamePattern(`(mysql|mariadb)(-?[a-z]+)?|mariabackup|xtrabackup`), passwordFlag: "-p",
			attached: true,
		},
		{names: programNamePattern(`y?cqlsh(\.py)?|mongo(sh|dump|restore|stat|top|export|import)?|` +
			`cypher-shell|couchbase-cli|cbq|rabbitmqadmin|sshpass|tt`), passwordFlag: "-p"},
		{names: programNamePattern(`sqlcmd|bcp|tsql|mosquitto_[ps]ub|aql|asadm|asinfo`), passwordFlag: "-P"},
		{names: programNamePattern(`ldap[a-z]+`), passwordFlag: "-w"},
		{names: programNamePattern(`swift`), passwordFlag: "-K"},
		{names: programNamePattern(`influx`), beforePassword: regexp.MustCompile(` -t$`)},
		{
			names: programNamePattern(`garage`), passwordFlag: "-s",
			beforePassword: regexp.MustCompile(` key import .*\bGK\w+$`),
		},
		{
			names:          programNamePattern(`mc|mcli`),
			beforePassword: regexp.MustCompile(` ((alias set|config host add) \S+|admin user add) \S+ \S+$`),
		},
		{
			names:          programNamePattern(`aws`),
			beforePassword: regexp.MustCompile(` configure set \S*(secret_access_key|session_token)$`),
		},
		// These end the scope of an earlier word that looks like a tool, such as a host "mongo".
		{names: programNamePattern(`curl|mkdir|cp|ps|ssh|nc|psql|pg_\w+|nodetool`)},
	}

	shellNames          = programNamePattern(`(ba|da|a|z|k)?sh|su|runuser`)
	scriptFlag          = regexp.MustCompile(`^-[a-z]*c$`)
	bundledPasswordFlag = regexp.MustCompile(`^-[ABNfqstv]+p.`) // as in mysql -BNpSECRET
	anotherFlag         = regexp.MustCompile(`^(--|-\w$)`)
	portMapping         = regexp.MustCompile(`^[\d.:]+:\d+$`)
	userFlag            = regexp.MustCompile(`^(?:-[fsSLkv]*[uU]|--(?:proxy-)?user=?)`)
	userPassword        = regexp.MustCompile(`^[^\s:]*[^\s:\d][^\s:]*:`)
	variablePattern     = regexp.MustCompile(`^\$(?:[A-Z_][A-Z0-9_]*$|\{\w|\(|$)`)
)

// scriptNestingMax limits how deep scripts within scripts are searched.
const scriptNestingMax = 4

// findInCommand returns the secrets in each word of a command. mayBeProse is set if the words only
// may be a command, as in a line of output or in an argument with spaces.
func findInCommand(words []string, depth int, mayBeProse bool) [][]secretSpan {
	all := make([][]secretSpan, len(words))
	current, hasShell, remote := &passwordFlagProgram{}, false, false
	arguments := 0 // the index of the current program's first one
	for i, word := range words {
		previous := ""
		if i > 0 && len(all[i-1]) == 0 { // -pmysecret is no flag that takes the next word
			previous = words[i-1]
		}
		if from, name := findInFlagValue(current, previous, word); from >= 0 {
			all[i] = []secretSpan{{from, len(word), name}}
			continue
		}
		if current.takesPasswordAfter(words[arguments:i]) && !anotherFlag.MatchString(word) {
			all[i] = []secretSpan{{to: len(word)}}
			continue
		}

		script := remote || hasShell && scriptFlag.MatchString(previous) || previous == "CMD-SHELL"
		several := strings.ContainsAny(word, " \t\n") && depth < scriptNestingMax
		if !script || !several {
			all[i] = findInText(word)
		}
		if several { // it may be a command line; matches of findInText take precedence
			inScript := findInScript(word, depth+1, mayBeProse || !script)
			all[i] = append(all[i], slices.DeleteFunc(inScript, func(s secretSpan) bool {
				return slices.ContainsFunc(all[i], s.overlaps)
			})...)
		}

		program := path.Base(word)
		hasShell, remote = hasShell || shellNames.MatchString(program), remote || program == "ssh"
		for _, p := range knownPrograms {
			if p != current && p.names.MatchString(program) {
				current, arguments = p, i+1
			}
		}

		isProgram := arguments == i+1 || shellNames.MatchString(program) || script && several
		if len(all[i]) == 0 && !isProgram {
			before := append(slices.Clip(words[:max(0, i-1)]), previous)
			if from := findAfterKeyword(before, word, mayBeProse); from >= 0 {
				all[i] = []secretSpan{{from: from, to: len(word)}}
			}
		}
	}
	return all
}

func (p *passwordFlagProgram) takesPasswordAfter(arguments []string) bool {
	return p.beforePassword != nil && p.beforePassword.MatchString(" "+strings.Join(arguments, " "))
}

// findInFlagValue returns where a secret begins that is the value of a flag and fills the rest of a
// word, or -1.
func findInFlagValue(p *passwordFlagProgram, previous, word string) (from int, name string) {
	name = strings.TrimLeft(previous, "-")
	flag := userFlag.FindString(word)
	switch {
	case p.passwordFlag != "" && len(word) > len(p.passwordFlag) && strings.HasPrefix(word, p.passwordFlag):
		return len(p.passwordFlag), ""
	case p.attached && bundledPasswordFlag.MatchString(word):
		return strings.Index(word, "p") + 1, ""
	case p.passwordFlag != "" && previous == p.passwordFlag && !p.attached && !portMapping.MatchString(word):
		return 0, ""
	case anotherFlag.MatchString(word) && flag == "":
	case isSecretName(name) && !anotherFlag.MatchString(word) && name != previous:
		return 0, name
	case p == nonLoginUFlagPrograms:
	case flag != "" || previous != "" && userFlag.FindString(previous) == previous:
		user := userPassword.FindString(word[len(flag):])
		if from = len(flag) + len(user); user != "" && !strings.HasPrefix(word[from:], "//") {
			return from, ""
		}
	}
	return -1, ""
}

// findInScript returns the secrets in a shell script. They include the quoting within them.
func findInScript(script string, depth int, mayBeProse bool) (all []secretSpan) {
	for _, command := range splitScript(script) {
		words := make([]string, len(command))
		for i, w := range command {
			words[i] = string(w.text)
		}
		for i, spans := range findInCommand(words, depth, mayBeProse) {
			for _, s := range spans {
				at := command[i].offsets
				if s.from < s.to && !variablePattern.MatchString(words[i][s.from:s.to]) {
					all = append(all, secretSpan{at[s.from], at[s.to-1] + 1, s.name})
				}
			}
		}
	}
	return all
}

// A shellWord is a word of a script without its quoting.
type shellWord struct {
	text    []byte
	offsets []int // the offset of each byte in the script
}

// splitScript divides a script into commands and words. Unlike a shell it accepts any text.
func splitScript(script string) (commands [][]shellWord) {
	var command []shellWord
	var w shellWord
	var quote byte
	endWord := func(ofCommand bool) {
		if len(w.text) > 0 {
			command, w = append(command, w), shellWord{}
		}
		if ofCommand {
			commands, command = append(commands, command), nil
		}
	}

	for i := 0; i < len(script); i++ {
		switch c := script[i]; {
		case c == quote && quote != 0:
			quote = 0
		case c == '\\' && i+1 < len(script) &&
			(quote == 0 || quote == '"' && strings.Contains("\"\\$`\n", script[i+1:i+2])):
			if i++; script[i] != '\n' {
				w.text, w.offsets = append(w.text, script[i]), append(w.offsets, i)
			}
		case quote != 0 || !strings.ContainsRune("'\" \t\n;&|()`<>#", rune(c)), c == '#' && len(w.text) > 0,
			c == '(' && len(w.text) > 0 && script[i-1] != '$': // as in a connection string without its quotes
			w.text, w.offsets = append(w.text, c), append(w.offsets, i)
		case c == '\'', c == '"':
			quote = c
		case c == '#':
			comment, _, _ := strings.Cut(script[i:], "\n")
			i += len(comment) - 1
		default:
			endWord(!strings.ContainsRune(" \t<>", rune(c)))
		}
	}

	endWord(true)
	return commands
}
