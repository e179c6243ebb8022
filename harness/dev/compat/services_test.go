package compat

import (
	"fmt"
	"os"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	_ "cartwheel/store/storepb"
)

// Released clients and nodes can talk to today's: messages keep the numbers and types of their
// fields.
func TestGRPCServicesAreCompatible(t *testing.T) {
	eachRelease(t, "services.binpb", func(t *testing.T, path string) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var set descriptorpb.FileDescriptorSet
		if err := proto.Unmarshal(text, &set); err != nil {
			t.Fatal(err)
		}
		files, err := protodesc.NewFiles(&set)
		if err != nil {
			t.Fatal(err)
		}
		now := map[string]bool{}
		protoregistry.GlobalFiles.RangeFiles(func(f protoreflect.FileDescriptor) bool {
			wire(f, func(line string) { now[line] = true })
			return true
		})
		found := 0
		files.RangeFiles(func(f protoreflect.FileDescriptor) bool {
			wire(f, func(line string) {
				found++
				if !now[line] {
					// A changelog cannot excuse this: two releases work together during an upgrade.
					t.Errorf("%s is gone or has changed: add new fields, and keep the old ones", line)
				}
			})
			return true
		})
		if found == 0 {
			t.Error("the release has no services: nothing was compared")
		}
	})
}

// wire calls name with a description of each method, message, field and enum value in a file.
func wire(f protoreflect.FileDescriptor, name func(string)) {
	for i := range f.Services().Len() {
		s := f.Services().Get(i)
		for j := range s.Methods().Len() {
			m := s.Methods().Get(j)
			name(
				fmt.Sprintf(
					"method %s: %s (stream: %t) to %s (stream: %t)",
					m.FullName(),
					m.Input().FullName(),
					m.IsStreamingClient(),
					m.Output().FullName(),
					m.IsStreamingServer(),
				),
			)
		}
	}
	wireTypes(f, name)
}

// wireTypes is like wire, for the messages and enums in a file or message.
func wireTypes(in interface {
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
}, name func(string),
) {
	for i := range in.Enums().Len() {
		e := in.Enums().Get(i)
		for j := range e.Values().Len() {
			name(
				fmt.Sprintf(
					"value %s.%s = %d",
					e.FullName(),
					e.Values().Get(j).Name(),
					e.Values().Get(j).Number(),
				),
			)
		}
	}
	for i := range in.Messages().Len() {
		m := in.Messages().Get(i)
		name(fmt.Sprintf("message %s", m.FullName()))
		for j := range m.Fields().Len() {
			f := m.Fields().Get(j)
			kind := f.Kind().String()
			switch {
			case f.Message() != nil:
				kind = string(f.Message().FullName())
			case f.Enum() != nil:
				kind = string(f.Enum().FullName())
			}
			name(
				fmt.Sprintf(
					"field %s = %d: %s %s",
					f.FullName(),
					f.Number(),
					f.Cardinality(),
					kind,
				),
			)
		}
		wireTypes(m, name)
	}
}
