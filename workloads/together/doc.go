// Package together runs several workloads at once, each on its own keys. This mixes requests of all
// kinds, as applications do, and combines the settings that the workloads need.
package together
