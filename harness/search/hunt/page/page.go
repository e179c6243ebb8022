package page

import (
	"embed"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/confidence"
)

// PageFile is the page that WritePage writes. It is not index.html, so that merging a hunt
// into the results folder does not overwrite the list of runs.
const PageFile = "hunt.html"

//go:embed hunt.html
var templateFile embed.FS

var pageKind = report.PageKind("a page of a hunt", `[^<]*: a search of [^<]*`)

// CheckPage returns an error if [WritePage] would replace anything but the page of a hunt.
func CheckPage(dir string) error { return pageKind.Check(filepath.Join(dir, PageFile)) }

// WritePage makes the page of a hunt in its folder.
func WritePage(dir string, r result.Result) error {
	if err := CheckPage(dir); err != nil {
		return err
	}
	return report.WritePage(filepath.Join(dir, PageFile), templateFile, PageFile, huntPage{r})
}

// PointLatest makes the link "latest" lead to a hunt's folder, if that is directly in results. Then
// latest/index.html opens the hunt's page, as it opens the report of a single test.
func PointLatest(results, folder string) {
	folder = filepath.Clean(folder)
	if filepath.Dir(folder) != filepath.Clean(results) || os.MkdirAll(folder, 0o755) != nil {
		return // the hunt reports a folder that it cannot create
	}
	runner.PointLatest(folder)
	_ = os.Symlink(PageFile, filepath.Join(folder, report.IndexFile)) // it may exist already
}

type huntPage struct{ result.Result }

func (p huntPage) Class() string {
	if p.Verdict == harness.Invalid && p.Tally.ExpectedFailures > 0 && p.Tally.ExpectedFailures == p.Tally.Failures {
		return "found"
	}
	return string(p.Verdict)
}

// ClassOf returns a group's CSS class. Crashes and similar failures look like invalid runs.
func (huntPage) ClassOf(g result.Group) string {
	if g.End == "found" || g.End == "unknown" {
		return g.End
	}
	return "invalid"
}

func (p huntPage) Frequency(g result.Group) string {
	if p.Plan.Target != "" {
		return fmt.Sprintf("%d of %s", g.Count, report.FormatCount(p.totalRuns(), "run", "runs"))
	}
	share := float64(g.Count) / float64(p.Tally.Seeds)
	return fmt.Sprintf("%s (%s)", report.FormatCount(g.Count, "seed", "seeds"), formatSmallPercent(share))
}

func (p huntPage) DescribeFirstSeed(g result.Group) string {
	after := ""
	if g.After > 0 {
		after = " after " + g.After.Round(time.Second).String()
	}
	return fmt.Sprintf("%s, first seed %d%s: %s", p.Frequency(g), g.First.Seed, after, g.First.Repeat)
}

// Confidence estimates the share of simulated seeds that fail. Runs on real nodes are few, and are
// not a random sample.
func (p huntPage) Confidence() string {
	if p.Plan.Target != "" || p.Tally.Seeds-p.Tally.Unknown < label.ConfidenceRunsMin {
		return ""
	}
	lo, hi := confidence.Interval(p.Tally.Failures, p.Tally.Seeds-p.Tally.Unknown)
	return fmt.Sprintf("with 95%% confidence, between %s and %s of all seeds fail",
		formatSmallPercent(lo), formatSmallPercent(hi))
}

// formatSmallPercent formats a percentage with at least two significant digits, however small it
// is.
func formatSmallPercent(share float64) string {
	switch {
	case share < 1e-12: // rounding error
		return "0%"
	case share < 0.01:
		return strconv.FormatFloat(100*share, 'f', -1-int(math.Floor(math.Log10(share))), 64) + "%"
	}
	return report.FormatPercent(share)
}
