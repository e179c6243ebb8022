// Package job runs cartwheel many times as a Kubernetes Indexed Job, and collects the last line
// that each pod prints. So pods need no shared volume, no network and no permissions.
//
// Kubernetes schedules the pods and replaces those that die. That needs version 1.33 or later:
// https://kubernetes.io/blog/2025/05/13/kubernetes-v1-33-jobs-backoff-limit-per-index-goes-ga
package job
