package target

import (
	"errors"
	"fmt"
	"path/filepath"

	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/secret"
	"cartwheel/internal/yamlfile"
)

// A targetFile is a decoded target file. docs/reference/TARGET-FILES.md explains the fields.
type targetFile struct {
	Name     string `yaml:"name"`
	About    string `yaml:"about"`
	Promises string `yaml:"promises"`

	Availability     string            `yaml:"availability"`
	DurableReplicas  string            `yaml:"durable-replicas"`
	Replication      replicationSpec   `yaml:"replication"`
	Listings         listingClaimsSpec `yaml:"listings"`
	LocalQuorum      string            `yaml:"local-quorum"`
	MergesFields     string            `yaml:"merges-fields"`
	AtomicConditions string            `yaml:"atomic-conditions"`
	Normalizes       []string          `yaml:"normalizes"`
	TTLGranularity   string            `yaml:"ttl-granularity"`

	Image         string                      `yaml:"image"`
	ImageAdvice   string                      `yaml:"image-advice"`
	OldestVersion string                      `yaml:"oldest-version"`
	Compose       *composeSpec                `yaml:"compose"`
	Roles         layout.Roles                `yaml:"roles"`
	Restart       string                      `yaml:"restart"`
	Build         *buildSpec                  `yaml:"build"`
	Binary        string                      `yaml:"binary"`
	Rebuild       string                      `yaml:"rebuild"` // read by harness/search/baseline
	Packages      []string                    `yaml:"packages"`
	Module        string                      `yaml:"module"`
	Tags          []string                    `yaml:"tags"`
	Program       string                      `yaml:"program"`
	Nodes         int                         `yaml:"nodes"`
	Zones         zoneList                    `yaml:"zones"`
	Least         int                         `yaml:"least"`
	Entrypoint    commandWords                `yaml:"entrypoint"`
	Command       commandWords                `yaml:"command"`
	User          string                      `yaml:"user"`
	Environment   map[string]string           `yaml:"environment"`
	Files         map[string]string           `yaml:"files"`
	Port          int                         `yaml:"port"`
	Data          string                      `yaml:"data"`
	Pauses        string                      `yaml:"pauses"`
	Ready         commandWords                `yaml:"ready"`
	Once          []commandWords              `yaml:"once"`
	Quiescent     commandWords                `yaml:"quiescent"`
	Repair        commandWords                `yaml:"repair"`
	Leader        commandWords                `yaml:"leader"`
	Hooks         map[string]adminCommandSpec `yaml:"hooks"`
	Membership    membershipSpec              `yaml:"membership"`
	SSH           sshServiceSpec              `yaml:"ssh"`
	Startup       string                      `yaml:"startup"`
	Timeout       string                      `yaml:"timeout"`
	Notice        string                      `yaml:"notice"`
	Settle        string                      `yaml:"settle"`
	Tombstones    string                      `yaml:"tombstones"`

	Damage  damageSpec  `yaml:"damage"`
	Crashes crash.Rules `yaml:"crashes"`

	Events map[string]string `yaml:"events"`

	Settings map[string][]string `yaml:"settings"`
	Meanings map[string]string   `yaml:"meanings"`
	Attached map[string]string   `yaml:"attached"`
	OwnImage map[string]string   `yaml:"own-image"`
	Weaker   map[string]string   `yaml:"weaker"`

	Vary       map[string][]string `yaml:"vary"`
	ValueLimit string              `yaml:"value-limit"`
	Known      []failure.Item      `yaml:"known"`

	Prepare   []string      `yaml:"prepare"`
	Tried     string        `yaml:"tried"`
	Untried   bool          `yaml:"untried"`
	Published []Publication `yaml:"published"`

	Client    commandWords   `yaml:"client"`
	Protocol  string         `yaml:"protocol"`
	API       *yamlfile.Node `yaml:"api"`
	Functions []string       `yaml:"functions"`
	Direct    bool           `yaml:"direct"`
}

// ErrFile marks a file that does not describe a store.
var ErrFile = errors.New("invalid target file")

func readTargetFile(name, version string) (Store, error) {
	data, err := yamlfile.ReadFile(name)
	if err != nil {
		return Store{}, fmt.Errorf("%w: %w", ErrFile, err)
	}
	dir, err := filepath.Abs(filepath.Dir(name))
	if err != nil {
		return Store{}, fmt.Errorf("%w: %s: %w", ErrFile, name, err)
	}
	return parseTargetFile(name, dir, version, data)
}

// parseTargetFile returns the store that a file's contents describe. Paths of its client program
// are relative to dir. The files of built-in stores have the dir ".", and their passwords are
// public.
func parseTargetFile(name, dir, version string, data []byte) (Store, error) {
	var secrets fileSecrets
	fail := func(err error) (Store, error) {
		set := secret.Set{}
		set.AddForMasking(secrets.values...)
		return Store{}, fmt.Errorf("%w: %s: %w", ErrFile, name, secret.Error(err, set.Mask))
	}

	root, err := yamlfile.Parse(data)
	if err != nil {
		return fail(err)
	}
	if root.Kind == yamlfile.Null {
		return fail(errors.New("it is empty"))
	}

	if err := checkNoPlaceholder(root, ""); err != nil {
		return fail(err)
	}

	problems := rewriteComposeSpellings(root)
	if dir != "." {
		secrets = secretsIn(root)
	}

	var f targetFile
	if len(problems) == 0 {
		if err := root.Decode(&f); err != nil {
			return fail(withComposeFieldAdvice(err))
		}
		problems = f.validate()
	}
	if len(problems) > 0 {
		return fail(errorWithLineNumbers(root, problems))
	}

	for i := 0; i < len(f.Prepare) && dir != "."; i++ { // these commands are only printed
		f.Prepare[i] = secret.RedactScript(f.Prepare[i])
	}

	protocol, err := f.clientProtocol(dir)
	if err != nil {
		return fail(err)
	}

	s, err := f.toStore(dir, version, protocol)
	secrets.values = append(secrets.values, s.secrets.values...) // those of a compose file
	s.secrets = secrets
	return s, err
}
