// Package story formats operations, values, times, nodes and responses for the explanations of
// anomalies, consistently across all reports. It does not depend on any checker.
package story
