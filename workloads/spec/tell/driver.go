package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/internal/gocommand"
	"cartwheel/workloads/spec/mark"
)

// A suiteRunner builds suites and runs their specs.
type suiteRunner struct {
	label string
	seed  int64 // the default of SEED, the same for all specs
	out   *outputMerger
	selection
	storeImage func() string // see [mark.StoreImage]; it waits for the build
}

// A spec is one Ginkgo spec in a test binary.
type spec struct {
	dir, binary string
	title       string // begins with the suite's description, as Ginkgo's focus expects
	name        string // the text of its It or Entry, up to a colon
	sentence    string // the rest of that text
	subject     string // see [mark.Subject]; default: the suite's description
	cluster     string // overrides CLUSTER

	control, onlySimulated bool // its labels
}

// runSuites runs the specs of the suites in dirs. It links a suite while the specs of the earlier
// ones run, so that the first verdict does not wait for it. Once ctx ends, it starts no more.
func (sr suiteRunner) runSuites(ctx context.Context, dirs []string, parallel int) error {
	var running errgroup.Group
	start := func(s spec) {
		running.Go(func() error { return sr.runSpecInSubprocess(ctx, s) })
	}

	running.SetLimit(parallel)
	var controls []spec
	var errs []error
	var names []string
	selected := 0
	for _, dir := range dirs {
		specs, err := sr.buildSuite(ctx, dir)
		if err != nil && ctx.Err() == nil {
			errs = append(errs, fmt.Errorf("build the suite in %s: %w", dir, err))
		}
		for _, s := range specs {
			names = append(names, s.name)
		}

		first, then := sr.split(specs)
		selected += len(first) + len(then)
		sr.out.addExpectedSpecs(slices.Concat(first, then))
		if len(first) > 0 && !sr.simulate(ctx, first, parallel) {
			sr.out.notef("Specs failed in simulation, so no containers are started; CLUSTER=docker starts them.")
			break
		}

		for _, s := range then {
			if s.control {
				controls = append(controls, s)
			} else {
				start(s)
			}
		}
	}

	for _, s := range controls {
		start(s)
	}

	_ = running.Wait() // the merger counts the failures
	if selected == 0 && len(names) > 0 {
		errs = append(errs, sr.unmatchedFocusError(names))
	}
	return errors.Join(append(errs, context.Cause(ctx))...)
}

// simulate runs specs, and reports whether none has failed.
func (sr suiteRunner) simulate(ctx context.Context, specs []spec, parallel int) bool {
	var running errgroup.Group
	running.SetLimit(parallel)
	for _, s := range specs {
		running.Go(func() error { return sr.runSpecInSubprocess(ctx, s) })
	}
	return running.Wait() == nil
}

// buildSuite links a suite and lists its specs. It names only the suite's files: with the package's
// own unit tests, Go would recompile every package that imports the workload.
func (sr suiteRunner) buildSuite(ctx context.Context, dir string) ([]spec, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_suite_test.go"))
	if err != nil || len(files) == 0 {
		return nil, cmp.Or(err, errors.New("no file is named *_suite_test.go"))
	}
	binary, err := filepath.Abs(filepath.Join("bin", "tools", filepath.Base(dir)+".test"))
	if err != nil {
		return nil, err
	}
	link := append([]string{"test", "-c", "-vet=off", "-ldflags=-s", "-o", binary}, files...)
	if output, err := gocommand.Run(ctx, "", nil, link...); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, output)
	}
	return sr.listSpecs(spec{dir: dir, binary: binary})
}

// listSpecs returns the specs with the label, in the order of their source lines. It reads the JSON
// report of a dry run; see Report in Ginkgo's package types.
func (sr suiteRunner) listSpecs(suite spec) (specs []spec, err error) {
	file := fmt.Sprintf("%s.%d.json", suite.binary, os.Getpid())
	defer func() { _ = os.Remove(file) }()

	output, err := sr.suiteCommand(suite, "-ginkgo.dry-run", "-ginkgo.json-report="+file).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("list its specs: %w\n%s", err, output)
	}

	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	type specReport struct {
		ContainerHierarchyTexts, LeafNodeLabels []string
		ContainerHierarchyLabels                [][]string
		LeafNodeText, LeafNodeType, State       string
		LeafNodeLocation                        struct {
			FileName   string
			LineNumber int
		}
	}

	var reports []struct {
		SuiteDescription string
		SpecReports      []specReport
	}
	if err := json.Unmarshal(data, &reports); err != nil {
		return nil, fmt.Errorf("list its specs: %w", err)
	}

	for _, r := range reports {
		slices.SortStableFunc(r.SpecReports, func(a, b specReport) int {
			x, y := a.LeafNodeLocation, b.LeafNodeLocation
			return cmp.Or(cmp.Compare(x.FileName, y.FileName), cmp.Compare(x.LineNumber, y.LineNumber))
		})
		for _, listed := range r.SpecReports {
			s := suite
			s.title = strings.Join(slices.Concat([]string{r.SuiteDescription},
				listed.ContainerHierarchyTexts, []string{listed.LeafNodeText}), " ")
			labels := append(slices.Concat(listed.ContainerHierarchyLabels...), listed.LeafNodeLabels...)
			s.control = slices.Contains(labels, mark.Control)
			s.onlySimulated = slices.Contains(labels, mark.Simulated)
			s.name, s.sentence, _ = strings.Cut(listed.LeafNodeText, ": ")
			s.subject = r.SuiteDescription
			for _, label := range labels {
				if subject, ok := strings.CutPrefix(label, mark.Subject); ok {
					s.subject = subject
				}
			}

			if listed.LeafNodeType == "It" && listed.State == "passed" && !slices.Contains(specs, s) {
				specs = append(specs, s)
			}
		}
	}
	return specs, nil
}

// suiteCommand returns a command that runs a suite. TIME has no upper limit, so Ginkgo's timeout is
// off. Each spec has its own, which follows from TIME.
func (sr suiteRunner) suiteCommand(s spec, flags ...string) *exec.Cmd {
	c := exec.Command(s.binary, append(flags, "-ginkgo.label-filter="+sr.label, fmt.Sprint("-ginkgo.seed=", sr.seed),
		"-ginkgo.timeout=0", "-ginkgo.fail-on-empty", "-ginkgo.no-color", "-test.paniconexit0")...)
	c.Dir = s.dir
	c.Env = append(c.Environ(), mark.MakeTarget+"="+makeTarget(sr.label), "CLUSTER="+cmp.Or(s.cluster, sr.cluster))
	return c
}

// runSpecInSubprocess runs one spec unless ctx has ended, and passes its output and its outcome to
// the merger.
func (sr suiteRunner) runSpecInSubprocess(ctx context.Context, s spec) error {
	if ctx.Err() != nil {
		return nil
	}

	c := sr.suiteCommand(s, "-ginkgo.v", "-ginkgo.focus=^"+regexp.QuoteMeta(s.title)+"$")
	if s.cluster == "" {
		c.Env = append(c.Env, mark.StoreImage+"="+sr.storeImage())
	}

	o := &specOutput{
		title: s.title, group: s.group(), name: s.name, isSimulated: harness.Simulated(cmp.Or(s.cluster, sr.cluster)),
	}
	pipe, err := c.StdoutPipe()
	if c.Stderr = c.Stdout; err == nil {
		err = c.Start()
	}

	if err == nil {
		for lines := bufio.NewReader(pipe); err == nil; { // a line may be too long for a Scanner
			var line string
			if line, err = lines.ReadString('\n'); line != "" {
				sr.out.handleLine(o, strings.TrimSuffix(line, "\n"))
			}
		}
		err = c.Wait()
	}
	sr.out.recordExit(o, err)
	return err
}
