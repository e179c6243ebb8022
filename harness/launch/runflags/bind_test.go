package runflags

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
)

func TestEveryFlagSurvivesThePrintedCommand(t *testing.T) {
	values := map[string]string{
		"string": "x", "strings": "a=1", "stringArray": "a,b", "bool": "true", "int": "7",
		"uint64": "7", "float64": "7.5", "duration": "7s",
	}
	for _, o := range option.Table {
		if o.Field == nil {
			continue // not stored in the test
		}
		args := []string{
			"--workload=w", "--time=1s", "--seed=1",
			fmt.Sprintf("--%s=%s", o.Name, values[Bind(new(launch.Job)).Lookup(o.Name).Value.Type()]),
		}
		given, err := Parse(args)
		if err != nil {
			t.Fatalf("%q: %v", args, err)
		}
		printed := given.Arguments()
		if again, err := Parse(printed[1:]); err != nil || !reflect.DeepEqual(again, given) {
			t.Errorf("%q is printed as %q, which gives %+v, %v; want the same", args, printed, again, err)
		}
	}
}

func TestGivenTestHasTheGivenValuesAndNoDefaults(t *testing.T) {
	f := pflag.NewFlagSet("hunt", pflag.ContinueOnError)
	Add(f, new(launch.Job), option.Searches)
	option.SetDefault(f.Lookup("vary"), "true")
	if err := f.Parse([]string{
		"--rate=7.5", "--set=a=1,b=2", "--set=c=3", "--crash-pattern=x,y", "--crash-pattern=z", "--schedule=s",
	}); err != nil {
		t.Fatal(err)
	}

	want := engine.Test{Rate: 7.5, Settings: []string{"a=1", "b=2", "c=3"}}
	want.Crashes.Patterns = []string{"x,y", "z"}
	if got := GivenTest(f, option.Hunt); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEveryFieldOfATestHasAFlag(t *testing.T) {
	without := []string{"Name", "Dir", "Mutant", "Control", "Scripted"} // set by programs
	var test engine.Test
	for _, f := range reflect.VisibleFields(reflect.TypeOf(test)) {
		start := reflect.ValueOf(&test).Elem().FieldByIndex(f.Index).UnsafeAddr()
		has := slices.ContainsFunc(option.Table, func(o option.Option) bool {
			return o.Field != nil && reflect.ValueOf(o.Field(&test)).Pointer()-start < f.Type.Size()
		})
		if !has && !f.Anonymous && !slices.Contains(without, f.Name) {
			t.Errorf("Test.%s has no row in option.Table", f.Name)
		}
	}
}

func TestNewFlagNeedsOnlyItsRow(t *testing.T) {
	defer func(all []option.Option) { option.Table = all }(option.Table)
	option.Table = append(slices.Clone(option.Table),
		option.Option{Name: "name", Field: func(t *engine.Test) any { return &t.Name }})
	k, err := Parse([]string{"--name", "a&b=c"})
	if got := k.Arguments(); err != nil || !slices.Equal(got[len(got)-2:], []string{"--name", "a&b=c"}) {
		t.Errorf("the command is %q, %v; want it to end with --name a&b=c", got, err)
	}
}

func TestHelpNamesAllClusters(t *testing.T) {
	if o, _ := option.Lookup("cluster"); !strings.Contains(o.Usage, strings.Join(launch.Clusters(), ", ")) {
		t.Errorf("%q lacks one of %q", o.Usage, launch.Clusters())
	}
}

func TestFlagsOfSettingsOverrideSet(t *testing.T) {
	j, err := Parse([]string{"--vary", "-r", "1", "--set", "read-quorum=2,a=b", "--set=c=d", "--hint-rate=0"})
	want := []string{"read-quorum=2", "a=b", "c=d", "read-quorum=1", "vary=true"}
	if err != nil || !slices.Equal(j.Settings, want) {
		t.Errorf("got the settings %q, %v; want %q", j.Settings, err, want)
	}
}
