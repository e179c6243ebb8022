// Package together plays several workloads in one run, each on keys of its own. So a client's
// requests of all kinds meet, as they do in applications, and so do the settings that the workloads
// need.
package together
