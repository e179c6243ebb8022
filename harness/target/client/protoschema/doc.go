// Package protoschema finds the methods of a gRPC server, in .proto files or by server reflection.
//
// An import that cannot be found is an error only for methods whose messages need it. Projects
// seldom contain the files that they import for options, such as google/api/annotations.proto.
package protoschema
