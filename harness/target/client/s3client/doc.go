// Package s3client is a client of one node of a store that serves the API of Amazon S3.
//
// A key is an object in one bucket, and its value is the object's content. The client uses the AWS
// SDK without retries. It talks only to the given address, with the given credentials: it loads no
// AWS configuration, asks no metadata service, uses no proxy and follows no redirect.
//
// A write has definitely failed only if it was never sent, or if the error code says that the store
// rejected the request. A 500 or 503 is indeterminate, because a write that missed its quorum may
// have reached some replicas.
package s3client
