package bridge

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/mattn/go-shellwords"
)

// Split splits a command line into words like a shell, with quotes and backslashes. It expands
// nothing, and refuses syntax that needs a shell.
func Split(command string) ([]string, error) {
	line, rest := cutCommand(strings.TrimLeft(command, " \t\r\n"))
	program, _, _ := strings.Cut(strings.TrimSpace(line), " ") // the arguments may have secrets

	var p shellwords.Parser
	words, err := p.Parse(line)
	switch {
	case strings.TrimSpace(rest) != "":
		return nil, fmt.Errorf(
			"command %q: it runs without a shell, so it cannot have several lines; "+
				`to continue a line, end it with \, and to run several commands, write sh -ec '...'`,
			program,
		)
	case err != nil:
		return nil, fmt.Errorf("command %q: a quote or bracket is not closed, or a bracket needs quotes", program)
	case p.Position >= 0:
		return nil, fmt.Errorf(
			"command %q: it runs without a shell, so it cannot have ; & | < or > outside of quotes; "+
				"to use them, write sh -c '...'",
			program,
		)
	case len(words) == 0:
		return nil, errors.New("the command is empty")
	}
	return words, nil
}

// cutCommand cuts a text at the line break at which a shell would end the first command. It joins
// the lines that a backslash continues, and escapes the backslashes that a shell keeps in double
// quotes. Package shellwords does none of these.
func cutCommand(text string) (command, rest string) {
	var joined []byte
	var quote byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && quote != '\'' && i+1 < len(text):
			if i++; quote == '"' && !strings.Contains("\"\\$`\n", text[i:i+1]) {
				joined = append(joined, c)
			}
			if text[i] != '\n' {
				joined = append(joined, c, text[i])
			}
			continue
		case c == quote:
			quote = 0
		case quote != 0:
		case c == '\'', c == '"':
			quote = c
		case c == '\n':
			return string(joined), text[i+1:]
		}
		joined = append(joined, text[i])
	}
	return string(joined), ""
}

// interpreters has the program that runs a script, by the extension of the script.
var interpreters = map[string]string{
	".py": "python3", ".sh": "sh", ".js": "node", ".rb": "ruby", ".pl": "perl", ".go": "go run",
}

// Check returns nil if the command could be started, or an error that says what to do. It does not
// start the command.
func (o Options) Check() error {
	_, err := o.findProgram()
	return err
}

// findProgram returns the path of the program. It searches like a shell, but also finds a file in
// the working directory without "./" if PATH has no such program.
func (o Options) findProgram() (string, error) {
	if len(o.Command) == 0 || o.Command[0] == "" {
		return "", newViolation(
			RuleStarts,
			"there is no client command",
			"name a program, such as ./client.py",
		)
	}

	name := o.Command[0]
	path := name
	if !strings.Contains(name, "/") {
		if found, err := exec.LookPath(name); err == nil {
			path = found
		}
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(o.Dir, path)
	}

	path, err := filepath.Abs(path) // before the working directory changes
	if err != nil {
		return "", fmt.Errorf("find client program %s: %w", name, err)
	}
	if problem, remedy := diagnoseStartFailure(path, name); problem != "" {
		return "", newViolation(RuleStarts, name+" "+problem, remedy)
	}
	return path, nil
}

// diagnoseStartFailure returns why a file cannot be started, and what to do.
func diagnoseStartFailure(path, name string) (problem, remedy string) {
	interpreter, script := interpreters[filepath.Ext(name)]
	info, err := os.Stat(path)
	switch {
	case err != nil && !strings.Contains(name, "/"):
		return "is neither in PATH nor a file in the working directory", "say where it is, such as ./" + name
	case err != nil:
		return "does not exist", "put the file at " + path
	case info.IsDir():
		return "is a folder", "name the program in it"
	case info.Mode()&0o111 == 0 && script:
		return "is not executable", fmt.Sprintf(
			"run chmod +x %s, or give the command '%s %s'",
			name,
			interpreter,
			name,
		)
	case info.Mode()&0o111 == 0:
		return "is not executable", "run chmod +x " + name
	}

	f, err := os.Open(path)
	if err != nil {
		return "", "" // a program may be executable but not readable
	}
	defer func() { _ = f.Close() }() // it was only read

	head := make([]byte, 512)
	n, err := io.ReadFull(f, head)
	if n == 0 && errors.Is(err, io.EOF) {
		return "is empty", "write a client, beginning with one of docs/examples"
	}
	return diagnoseShebang(head[:n], name, interpreter)
}

// diagnoseShebang returns why the kernel would not start a script with this beginning.
func diagnoseShebang(head []byte, name, interpreter string) (problem, remedy string) {
	if rest, marked := bytes.CutPrefix(head, []byte(byteOrderMark)); marked && bytes.HasPrefix(rest, []byte("#!")) {
		return "begins with a byte order mark, which no editor shows", "save it as UTF-8 without one"
	}

	line, _, _ := strings.Cut(string(head), "\n")
	line, names := strings.CutPrefix(line, "#!")
	if !names {
		if bytes.IndexByte(head, 0) >= 0 {
			return "", "" // a native program
		}
		interpreter, _, _ = strings.Cut(interpreter, " ")
		if interpreter == "" {
			interpreter = "sh"
		}
		return "names no interpreter", "begin it with the line #!/usr/bin/env " + interpreter
	}

	if strings.HasSuffix(line, "\r") {
		return "has Windows line ends, and so names an interpreter that does not exist",
			fmt.Sprintf(`save it with Unix line ends: sed -i 's/\r$//' %s`, name)
	}

	words := strings.Fields(line)
	if len(words) == 0 {
		return "has a first line that names no interpreter", "write #!/usr/bin/env python3, or the script's interpreter"
	}
	if _, err := os.Stat(words[0]); err != nil {
		return "needs the interpreter " + words[0] + ", which does not exist", "install it, or change the first line"
	}

	if filepath.Base(words[0]) == "env" {
		for _, w := range words[1:] {
			if strings.HasPrefix(w, "-") || strings.Contains(w, "=") {
				continue
			}
			if _, err := exec.LookPath(w); err != nil {
				return "needs the interpreter " + w + ", which is not in PATH", "install it, or change the first line"
			}
			break
		}
	}
	return "", ""
}
