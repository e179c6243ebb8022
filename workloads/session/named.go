package session

import (
	"cartwheel/harness"
	"cartwheel/workloads"
)

// Workload returns "session" of [Presets].
func Workload() harness.Workload { return workloads.MustFindPreset(Presets(), "session") }

// Library returns "session-library" of [Presets].
func Library() harness.Workload { return workloads.MustFindPreset(Presets(), "session-library") }

// Mixed returns "session-mixed" of [Presets].
func Mixed() harness.Workload { return workloads.MustFindPreset(Presets(), "session-mixed") }

// Repeated returns "session-repeated" of [Presets].
func Repeated() harness.Workload { return workloads.MustFindPreset(Presets(), "session-repeated") }

// Spared returns "session-spared" of [Presets].
func Spared() harness.Workload { return workloads.MustFindPreset(Presets(), "session-spared") }

// Weak returns "session-weak" of [Presets].
func Weak() harness.Workload { return workloads.MustFindPreset(Presets(), "session-weak") }

// Mended returns "mended" of [Presets].
func Mended() harness.Workload { return workloads.MustFindPreset(Presets(), "mended") }
