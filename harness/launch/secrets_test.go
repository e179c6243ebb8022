package launch_test

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/suite"
)

// chatty is a client that prints its arguments and settings, and quotes them in the errors of
// puts. It works only if it receives the secrets.
const chatty = `#!/bin/sh
read -r hello
echo "$* $hello" >&2
case "$* $hello" in *s3cret-url*s3cret-flag*s3cret-file*s3cret-set*) ;; *) exit 1 ;; esac
echo '{"protocol":1,"can":["get","put"]}'
while read -r line; do
	case $line in
	*'"put"'*) echo '{"kind":"fail","error":"'"$1"' is read-only"}' ;;
	*) echo '{"kind":"ok"}' ;;
	esac
done
`

func TestSecretsAreNeitherStoredNorPrinted(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"client": chatty,
		"store.yaml": "name: mine\nport: 1\nprotocol: etcd\nsettings:\n" +
			"  api_key: [s3cret-file, ...]\n  auth: [plain, digest]\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	k := suite.Config{
		Target: "./store.yaml", Dir: dir, NodesAt: "n1=127.0.0.1:1", Nemesis: "none",
		Client:   "./client db://me:s3cret-url@host --token s3cret-flag",
		Settings: "auth=digest,password=s3cret-set",
		Time:     time.Second, Rate: 50, Results: filepath.Join(dir, "results"),
		Pace: harness.TimeLimits{Startup: 10 * time.Second}, // the run waits that long for a first write
	}
	res, err := run(t.Context(), k, launch.Env{})
	if err != nil || strings.Contains(fmt.Sprint(res), "s3cret") {
		t.Fatalf("%v: %+v, want a result without the secret", err, res)
	}
	all := expectNoSecretIn(t, res.Dir)
	for _, want := range []string{
		"db://me:***@host --token ***", "--set auth=digest --set 'password=${CARTWHEEL_SECRET_PASSWORD}'",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("no file has %q", want)
		}
	}

	_, err = replay.Run(t.Context(), replay.Options{Path: res.Dir})
	if !isUsageError(err, "export CARTWHEEL_SECRET_PASSWORD=... CARTWHEEL_SECRET_CLIENT_PASSWORD=... "+
		"CARTWHEEL_SECRET_TOKEN=...") {
		t.Errorf("without the variables: %v", err)
	}
	t.Setenv("CARTWHEEL_SECRET_PASSWORD", "s3cret-set, 'and' more")
	t.Setenv("CARTWHEEL_SECRET_CLIENT_PASSWORD", "s3cret-url")
	t.Setenv("CARTWHEEL_SECRET_TOKEN", "s3cret-flag 'too'")
	again, err := launch.LoadStoredTest(res.Dir, res.Plan, launch.Env{})
	if p, _ := storeTestRun(t, configOf(again)); err != nil || p.Repeat != res.Plan.Repeat {
		t.Errorf("%v\ngot  %s\nwant %s", err, p.Repeat, res.Plan.Repeat)
	}

	for _, bad := range []suite.Config{
		{Target: "etcd", Client: "./client --password s3cret 'open"},
		{Target: "etcd", Client: "./missing --password s3cret"},
		{Target: "etcd", Settings: "password=one,s3cret"},
		{Target: "etcd", Attach: "k8s:a/statefulset/b", Client: "c --password s3cret;"},
	} {
		if err := check(bad); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("got %v, want an error without the secret", err)
		}
	}
}

// The run is not told about these secrets. One is in its environment, and the others are in files.
func TestSecretsThatScriptsPrintAreMasked(t *testing.T) {
	t.Setenv("ADMIN_TOKEN", "s3cret-env")
	const leak = "#!/bin/sh -x\n: $ADMIN_TOKEN\n: curl -H \"Authorization: Bearer $(cat token)\" db\nexit 3\n"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"client": "#!/bin/sh\nread -r hello\necho \"login with password=$(cat token)\" >&2\n" +
			`echo '{"protocol":1,"can":["get","put"]}'` + "\n" + `while read -r line; do echo '{"kind":"ok"}'; done`,
		"repair.sh": leak, "fault.sh": leak, "token": "s3cret-" + strings.Repeat("x", 2000) + "-s3cret",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	res, _ := run(t.Context(), suite.Config{
		Dir: dir, NodesAt: "n1=127.0.0.1:1", Client: "./client", Nemesis: "./fault.sh", Workload: "unique",
		Time: time.Second, Rate: 50, Results: filepath.Join(dir, "results"),
		Flags: "replica-repair=./repair.sh&fault-time=100ms&gap-time=100ms",
		Pace:  harness.TimeLimits{Settle: time.Second},
	}, launch.Env{})

	all := expectNoSecretIn(t, res.Dir)
	for _, want := range []string{
		"the repair command failed", "fault.sh verify: exit status 3", "Bearer *** db", "login with password=***",
	} {
		if !strings.Contains(all, want) {
			t.Errorf("no file has %q: %v", want, res.Reasons)
		}
	}
}

// expectNoSecretIn returns the contents of all files in a folder.
func expectNoSecretIn(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	if err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if all.Write(text); strings.Contains(string(text), "s3cret") {
			t.Errorf("%s has a secret", name)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all.String()
}
