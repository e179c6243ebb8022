package secret

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets in the arguments of commands, and in shell scripts.

// A tool is a family of programs whose short flag for a password is known.
type tool struct {
	names    *regexp.Regexp
	flag     string // empty: it has none
	attached bool   // the flag alone prompts, so the next word is no password
}

func programs(names string) *regexp.Regexp { return regexp.MustCompile(`^(?:` + names + `)$`) }

var (
	redis = &tool{names: programs(`(redis|valkey|keydb)-(cli|benchmark)`), flag: "-a"}
	// For these programs, what follows -u is not USER:PASSWORD.
	plainU = &tool{names: programs(`docker|podman|nerdctl|rsync|sort`)}
	tools  = []*tool{
		redis, plainU,
		{names: programs(`(mysql|mariadb)(-?[a-z]+)?|mariabackup|xtrabackup`), flag: "-p", attached: true},
		{names: programs(`y?cqlsh(\.py)?|mongo(sh|dump|restore|stat|top|export|import)?|` +
			`cypher-shell|couchbase-cli|cbq|rabbitmqadmin|sshpass`), flag: "-p"},
		{names: programs(`sqlcmd|bcp|tsql|mosquitto_[ps]ub|aql|asadm|asinfo`), flag: "-P"},
		{names: programs(`ldap[a-z]+`), flag: "-w"},
		// These end the scope of an earlier word that looks like a tool, such as a host "mongo".
		{names: programs(`curl|mkdir|cp|ps|ssh|nc|psql|pg_\w+|nodetool`)},
	}

	shell         = programs(`(ba|da|a|z|k)?sh|su|runuser`)
	scriptFlag    = regexp.MustCompile(`^-[a-z]*c$`)
	redisLogin    = regexp.MustCompile(`(?i)^(auth|requirepass|masterauth)$`)
	switchesThenP = regexp.MustCompile(`^-[ABNfqstv]+p.`) // as in mysql -BNpSECRET
	anotherFlag   = regexp.MustCompile(`^(--|-\w$)`)
	portMapping   = regexp.MustCompile(`^[\d.:]+:\d+$`)
	userFlag      = regexp.MustCompile(`^(?:-[fsSLkv]*[uU]|--(?:proxy-)?user=?)`)
	userPassword  = regexp.MustCompile(`^[^\s:]*[^\s:\d][^\s:]*:`)
	variable      = regexp.MustCompile(`^\$(?:[A-Z_][A-Z0-9_]*$|\{\w|\(|$)`)
)

// depthMax limits how deep scripts within scripts are searched.
const depthMax = 4

// inCommand returns the secrets in each word of a command.
func inCommand(words []string, depth int) [][]span {
	all := make([][]span, len(words))
	current, hasShell, remote := &tool{}, false, false
	for i, word := range words {
		previous := ""
		if i > 0 && len(all[i-1]) == 0 { // -pmysecret is no flag that takes the next word
			previous = words[i-1]
		}
		if from, name := argument(current, previous, word); from >= 0 {
			all[i] = []span{{from, len(word), name}}
			continue
		}
		if current == redis && i+1 == len(words) && i >= 2 && strings.EqualFold(words[i-2], "auth") {
			all[i] = []span{{to: len(word)}} // AUTH USER PASSWORD
			continue
		}
		script := remote || hasShell && scriptFlag.MatchString(previous) || previous == "CMD-SHELL"
		several := strings.ContainsAny(word, " \t\n") && depth < depthMax
		if !script || !several {
			all[i] = inText(word)
		}
		if several { // it may be a command line; matches of inText take precedence
			all[i] = append(all[i], slices.DeleteFunc(inScript(word, depth+1), func(s span) bool {
				return slices.ContainsFunc(all[i], s.overlaps)
			})...)
		}
		program := path.Base(word)
		hasShell, remote = hasShell || shell.MatchString(program), remote || program == "ssh"
		for _, t := range tools {
			if t.names.MatchString(program) {
				current = t
			}
		}
	}
	return all
}

// argument returns where a secret begins that is the value of a flag and fills the rest of a word,
// or -1.
func argument(t *tool, previous, word string) (from int, name string) {
	name = strings.TrimLeft(previous, "-")
	flag := userFlag.FindString(word)
	switch {
	case t.flag != "" && len(word) > len(t.flag) && strings.HasPrefix(word, t.flag):
		return len(t.flag), ""
	case t.attached && switchesThenP.MatchString(word):
		return strings.Index(word, "p") + 1, ""
	case t.flag != "" && previous == t.flag && !t.attached && !portMapping.MatchString(word):
		return 0, ""
	case anotherFlag.MatchString(word) && flag == "":
	case isSecretName(name) && !anotherFlag.MatchString(word) &&
		(name != previous || t == redis && redisLogin.MatchString(name)):
		return 0, name
	case t == plainU:
	case flag != "" || previous != "" && userFlag.FindString(previous) == previous:
		user := userPassword.FindString(word[len(flag):])
		if from = len(flag) + len(user); user != "" && !strings.HasPrefix(word[from:], "//") {
			return from, ""
		}
	}
	return -1, ""
}

// inScript returns the secrets in a shell script. They include the quoting within them.
func inScript(script string, depth int) (all []span) {
	for _, command := range split(script) {
		words := make([]string, len(command))
		for i, w := range command {
			words[i] = string(w.text)
		}
		for i, spans := range inCommand(words, depth) {
			for _, s := range spans {
				at := command[i].at
				if s.from < s.to && !variable.MatchString(words[i][s.from:s.to]) {
					all = append(all, span{at[s.from], at[s.to-1] + 1, s.name})
				}
			}
		}
	}
	return all
}

// A word is a word of a script without its quoting.
type word struct {
	text []byte
	at   []int // the offset of each byte in the script
}

// split divides a script into commands and words. Unlike a shell it accepts any text.
func split(script string) (commands [][]word) {
	var command []word
	var w word
	var quote byte
	end := func(ofCommand bool) {
		if len(w.text) > 0 {
			command, w = append(command, w), word{}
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
				w.text, w.at = append(w.text, script[i]), append(w.at, i)
			}
		case quote != 0 || !strings.ContainsRune("'\" \t\n;&|()`<>#", rune(c)),
			c == '#' && len(w.text) > 0:
			w.text, w.at = append(w.text, c), append(w.at, i)
		case c == '\'', c == '"':
			quote = c
		case c == '#':
			comment, _, _ := strings.Cut(script[i:], "\n")
			i += len(comment) - 1
		default:
			end(!strings.ContainsRune(" \t<>", rune(c)))
		}
	}
	end(true)
	return commands
}
