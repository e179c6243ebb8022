// Package swift is a client of one proxy server of OpenStack Swift.
//
// A key is an object in the container "cartwheel" of an account. Its content is the value as a JSON
// string.
//
// Swift does not roll back a write that misses its quorum, so a write definitely failed only if it
// was never sent. Every 2xx status is an acknowledgement, including the 202 with which the proxy
// drops a put that is older than the stored object. A delete that gets 404 is indeterminate: the
// proxy answers so both when replicas stored a tombstone for a missing object, and when it could
// not look up the container and sent nothing (swift/proxy/controllers/obj.py of Swift 2.30.1).
package swift
