package compat

import (
	"strings"
	"testing"
)

// Every flag of cartwheel and cartwheeld, and some of cartwheelctl, can be set by an environment
// variable. The test sets invalid values, and expects errors that name the variables.
func TestEnvironmentVariablesSetFlags(t *testing.T) {
	folder := programs(t)
	eachRelease(t, "commands.txt", func(t *testing.T, path string) {
		prefixes := map[string]string{"cartwheel test": "CARTWHEEL_", "cartwheeld": "CARTWHEELD_"}
		refused := map[string][]string{} // variables, by command
		for _, line := range lines(t, path) {
			name, rest, isFlag := strings.Cut(line, " --")
			o := parse(rest)
			number := strings.HasSuffix(o.kind, "int") || o.kind == "float" || o.kind == "duration"
			if prefix := prefixes[name]; isFlag && prefix != "" && number {
				variable := prefix + strings.ToUpper(strings.ReplaceAll(o.name, "-", "_"))
				refused[name] = append(refused[name], variable)
			}
		}
		// If the variables were ignored, these arguments would still keep the command from
		// running.
		args := map[string]string{"cartwheel test": " --cluster none"}
		for name := range prefixes {
			words, env := strings.Fields(name+args[name]), []string(nil)
			for _, v := range refused[name] {
				env = append(env, v+"=nonsense")
			}
			out, code := run(t, folder, env, words[0], words[1:]...)
			for _, v := range refused[name] {
				if code == 0 || !strings.Contains(out, v) {
					t.Errorf("%s does not read %s any more", name, v)
				}
			}
		}
	})
	// If a variable were ignored, the invalid --not-found would still prevent any connection.
	for variable, want := range map[string]string{
		"SERVER": "--server", "MAP": "--map", "ADMIN_PORT": "ADMIN_PORT",
		"TOKEN_FILE": "--token-file",
		"TLS_CA":     "--tls-ca", "TLS_CERT": "--tls-cert", "TLS_KEY": "--tls-key",
	} {
		env := []string{"CARTWHEELCTL_" + variable + "=nonsense"}
		out, code := run(t, folder, env, "cartwheelctl", "get", "key", "--not-found", "nonsense")
		if code != 254 || !strings.Contains(out, want) {
			t.Errorf("cartwheelctl does not read CARTWHEELCTL_%s: %d, %s", variable, code, out)
		}
	}
}
