package compat

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
)

// Once a stored run has been read, nothing depends on the sentences of its release.
func TestSentencesOfStoredRunsDecideNothing(t *testing.T) {
	for _, archive := range []string{"runs", "points", "programs", "claims"} {
		eachRelease(t, archive+".tar.gz", func(t *testing.T, path string) {
			for _, file := range findFiles(t, unpack(t, path), "verdict.json") {
				res, err := runner.Stored(filepath.Dir(file))
				if err != nil {
					t.Fatal(err)
				}
				noisetest.ExpectSameConclusions(t, res)
			}
		})
	}
}

func TestSentencesOfStoredHuntsDecideNothing(t *testing.T) {
	for _, archive := range []string{"hunts", "nights", "baselines"} {
		eachRelease(t, archive+".tar.gz", func(t *testing.T, path string) {
			dir := unpack(t, path)
			for name := range exitCodes(t, dir) {
				folder := filepath.Join(dir, name)
				plain := mergeHunt(t, folder)

				for _, file := range findFiles(t, folder, "part-*") {
					scrambleHuntFile(t, file)
				}
				noisetest.ExpectSameFacts(t, plain, mergeHunt(t, folder))
			}
		})
	}
}

type huntOutcome struct {
	result.Result
	Label, Advice string
}

var (
	labelPattern  = regexp.MustCompile(`(?m)^([A-Z][A-Z ]+): `)
	advicePattern = regexp.MustCompile(`(?m)^ *next: (?:.*; )?(.*)$`) // without the cause before it
)

func mergeHunt(t *testing.T, folder string) huntOutcome {
	t.Helper()
	r, err := result.Merge(folder, false)
	if err != nil {
		t.Fatal(err)
	}

	// The problems arise only in the merge.
	noisetest.ExpectSame(t, r, describeHunt)
	return describeHunt(r)
}

func describeHunt(r result.Result) huntOutcome {
	text := page.Text(r)
	outcome := huntOutcome{Result: r, Label: labelPattern.FindString(text)}
	if m := advicePattern.FindStringSubmatch(text); m != nil {
		outcome.Advice = m[1]
	}
	return outcome
}

// scrambleHuntFile replaces the sentences in the part or the log of a hunt with noise.
func scrambleHuntFile(t *testing.T, file string) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	var noisy []byte
	if part, err := result.Decode(data); err == nil {
		noisy = noisetest.Scramble(part).Encode()
	} else {
		for line := range bytes.Lines(data) {
			var e result.Entry
			if campaign.Decode(line, &e) == nil {
				line, _ = campaign.Encode(noisetest.Scramble(e)) // it has just been decoded
			}
			noisy = append(noisy, line...)
		}
	}

	if err := os.WriteFile(file, noisy, 0o644); err != nil {
		t.Fatal(err)
	}
}

// findFiles returns the files below a folder whose names match a pattern. There must be some.
func findFiles(t *testing.T, dir, pattern string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if matches, _ := filepath.Match(pattern, filepath.Base(path)); err == nil && matches && !d.IsDir() {
			files = append(files, path)
		}
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no file %s: %v", dir, pattern, err)
	}
	return files
}
