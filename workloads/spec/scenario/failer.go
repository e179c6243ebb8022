package scenario

import (
	"context"
	"reflect"

	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/harness/scenario"
)

// A failer is where Ginkgo keeps the first failure of the running node.
type failer interface {
	GetState() types.SpecState
	GetFailure() types.Failure
}

// failerOf returns the failer of a spec, or nil if this version of Ginkgo keeps it elsewhere. Ginkgo
// has no function for this: a spec's report gets the failure only after the node has returned, and
// by then the verdict is saved.
func failerOf(ctx context.Context) failer {
	v := reflect.ValueOf(ctx.Value("GINKGO_SPEC_CONTEXT"))
	for _, field := range []string{"suite", "failer"} {
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return nil
		}
		v = v.FieldByName(field)
	}
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return nil
	}

	f, _ := reflect.TypeAssert[failer](reflect.NewAt(v.Type().Elem(), v.UnsafePointer()))
	return f
}

// pendingFailure returns the failure of the running node of a spec, if it has one.
func pendingFailure(ctx context.Context) *scenario.FrameworkFailure {
	f := failerOf(ctx)
	if f == nil {
		return nil
	}

	state, failure := f.GetState(), f.GetFailure()
	switch state {
	case types.SpecStatePassed:
		return nil
	case types.SpecStatePanicked:
		return &scenario.FrameworkFailure{Message: "panic: " + failure.ForwardedPanic, IsMistake: true}
	case types.SpecStateSkipped:
		return &scenario.FrameworkFailure{Message: skipInScript, IsMistake: true}
	default:
		at := failure.Location
		return &scenario.FrameworkFailure{Message: failure.Message, File: at.FileName, Line: at.LineNumber}
	}
}
