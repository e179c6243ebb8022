package protoschema

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

func TestFieldMayHaveTheNameOfItsType(t *testing.T) {
	const text = `syntax = "proto3";
		package my.kv;
		import "google/protobuf/timestamp.proto";
		import "missing.proto";

		message Meta { int64 version = 1; }
		message Owner {}
		enum State { LIVE = 0; }
		message Reply {
			message Owner {}
			Meta Meta = 1;
			State State = 2;
			Owner owner = 3;
			kv.Owner outer = 4;
			google.protobuf.Timestamp Timestamp = 5;
			Absent Absent = 6;
		}`

	path := filepath.Join(t.TempDir(), "kv.proto")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	parsed, err := parseFile(path, "kv.proto")
	if err != nil {
		t.Fatal(err)
	}
	file, err := link(parsed, func(string) (*descriptorpb.FileDescriptorProto, error) { return nil, fs.ErrNotExist })
	if err != nil {
		t.Fatal(err)
	}

	fields := file.Messages().ByName("Reply").Fields()
	for name, want := range map[protoreflect.Name]protoreflect.FullName{
		"Meta": "my.kv.Meta", "owner": "my.kv.Reply.Owner", "outer": "my.kv.Owner",
		"Timestamp": "google.protobuf.Timestamp",
	} {
		if got := fields.ByName(name).Message().FullName(); got != want {
			t.Errorf("%s: got the type %s, want %s", name, got, want)
		}
	}
	if got := fields.ByName("State").Enum().FullName(); got != "my.kv.State" {
		t.Errorf("State: got the type %s, want my.kv.State", got)
	}
}
