package docker

import (
	"fmt"
	"testing"
)

func TestOnlyALowOrAHugeLimitOfOpenFilesIsChanged(t *testing.T) {
	for limits, want := range map[string]string{
		"1048576\n1048576\n":       "[]",
		"1024\n524288\n":           "[nofile=65536:524288]",
		"1073741816\n1073741816\n": "[nofile=1048576:1048576]",
		"1024\n4096\n":             "[nofile=4096:4096]",
	} {
		if got, err := openFilesUlimitsFor(limits); fmt.Sprint(got) != want || err != nil {
			t.Errorf("%q: got %v, %v, want %s", limits, got, err, want)
		}
	}
}

func TestLimitOfOpenFilesIsReadInAContainer(t *testing.T) {
	needEngine(t)
	cli, err := connectEngine(t.Context())
	mustSucceed(t, err)
	defer func() { _ = cli.Close() }()
	host, err := ensureHostImage(t.Context(), cli, logger(t))
	mustSucceed(t, err)
	_, err = openFilesLimit(t.Context(), cli, host)
	mustSucceed(t, err)
}
