package runflags

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/suite"
)

func TestEveryFlagSurvivesThePrintedCommand(t *testing.T) {
	values := map[string]string{
		"string": "x", "strings": "a=1", "stringArray": "a,b", "bool": "true", "int": "7",
		"uint64": "7", "float64": "7.5", "duration": "7s",
	}
	for _, o := range option.Table {
		if o.TestField == "" && !o.Setting {
			continue // not stored in the test
		}
		args := []string{
			"--workload=w", "--time=1s", "--seed=1",
			fmt.Sprintf("--%s=%s", o.Name, values[bindFlag(o, &suite.Config{}).Value.Type()]),
		}
		given, err := Parse(args)
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		printed := given.Arguments()
		if again, err := Parse(printed[1:]); err != nil || again != given {
			t.Errorf("%q is printed as %q, which gives %+v, %v; want the same", args, printed, again, err)
		}
	}
}

func TestEveryFieldOfATestHasAFlag(t *testing.T) {
	without := []string{"Name", "Dir", "Mutant", "Control", "Scripted"} // set by programs
	for _, f := range reflect.VisibleFields(reflect.TypeFor[engine.Test]()) {
		has := slices.ContainsFunc(option.Table, func(o option.Option) bool {
			return o.TestField == f.Name || strings.HasPrefix(o.TestField, f.Name+".")
		})
		if !has && !f.Anonymous && !slices.Contains(without, f.Name) {
			t.Errorf("Test.%s has no row in option.Table", f.Name)
		}
	}
}

func TestNewFlagNeedsOnlyItsRow(t *testing.T) {
	defer func(all []option.Option) { option.Table = all }(option.Table)
	option.Table = append(slices.Clone(option.Table), option.Option{Name: "name", TestField: "Name"})
	k, err := Parse([]string{"--name", "a&b=c"})
	if got := k.Arguments(); err != nil || !slices.Equal(got[len(got)-2:], []string{"--name", "a&b=c"}) {
		t.Errorf("the command is %q, %v; want it to end with --name a&b=c", got, err)
	}
	if err := suite.Check(suite.Config{Flags: "nope=1"}); err == nil {
		t.Error("an unknown flag was accepted")
	}
}

func TestHelpNamesAllClusters(t *testing.T) {
	if o, _ := option.Lookup("cluster"); !strings.Contains(o.Usage, strings.Join(suite.Clusters(), ", ")) {
		t.Errorf("%q lacks one of %q", o.Usage, suite.Clusters())
	}
	if o, _ := option.Lookup("capture"); o.NoOptDefault != suite.CaptureAll {
		t.Errorf("--capture alone means %q, want %q", o.NoOptDefault, suite.CaptureAll)
	}
}
