package suite

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness/engine"
)

func TestEveryFieldSurvivesTheConversion(t *testing.T) {
	k := Config{Flags: "compose=a&compose=b%2Cc&keys=7"}
	var fill func(reflect.Value)
	fill = func(fields reflect.Value) {
		for _, field := range fields.Fields() {
			switch {
			case !field.IsZero():
			case field.Kind() == reflect.Struct:
				fill(field)
			case field.Kind() == reflect.String:
				field.SetString("x")
			case field.Kind() == reflect.Bool:
				field.SetBool(true)
			default:
				field.Set(reflect.ValueOf(7).Convert(field.Type()))
			}
		}
	}
	fill(reflect.ValueOf(&k).Elem())

	j, err := JobOf(k)
	if err != nil {
		t.Fatal(err)
	}
	got := ConfigOf(j.Test)
	got.Dir, got.Mutant, got.Control, got.Results, got.Keep = j.Dir, j.Mutant, j.Control, j.Results, j.Keep

	want := k // but a test has the reference store's flags among its settings
	want.Settings = "x,read-quorum=7,write-quorum=7,quorum=x,repair=x,no-anti-entropy=true,hint-bytes=7," +
		"hint-rate=7,durability=x,flush-after=7ns,vary=true"
	want.R, want.W, want.HintBytes, want.HintRate, want.FlushAfter = 0, 0, 0, 0, 0
	want.Quorum, want.Repair, want.Durability, want.NoAntiEntropy, want.Vary = "", "", "", false, false
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestInvalidFlagsAreRefused(t *testing.T) {
	for flags, want := range map[string]string{
		"nope=1":    "there is no flag --nope",
		"nodes=3":   "it has a field of its own",
		"keys=many": "--keys: ",
		"keys=%":    "invalid URL escape",
	} {
		_, err := JobOf(Config{Flags: flags})
		if !errors.Is(err, engine.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}
