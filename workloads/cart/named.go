package cart

import (
	"cartwheel/harness"
	"cartwheel/workloads"
)

// Workload returns "cart" of [Presets].
func Workload() harness.Workload { return workloads.MustFindPreset(Presets(), "cart") }

// Set returns "set" of [Presets].
func Set() harness.Workload { return workloads.MustFindPreset(Presets(), "set") }

// LastSet returns "set-lww" of [Presets].
func LastSet() harness.Workload { return workloads.MustFindPreset(Presets(), "set-lww") }

// LockedSet returns "set-lww-locked" of [Presets].
func LockedSet() harness.Workload { return workloads.MustFindPreset(Presets(), "set-lww-locked") }

// HintsAlone returns "cart-hints" of [Presets].
func HintsAlone() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-hints") }

// LateHints returns "cart-late-hints" of [Presets].
func LateHints() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-late-hints") }

// Routed returns "cart-routed" of [Presets].
func Routed() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-routed") }

// Together returns "cart-together" of [Presets].
func Together() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-together") }

// Checked returns "cart-checked" of [Presets].
func Checked() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-checked") }

// LittleRoom returns "cart-full" of [Presets].
func LittleRoom() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-full") }

// Deleted returns "cart-deleted" of [Presets].
func Deleted() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-deleted") }

// DeletedUnhinted returns "cart-deleted-full" of [Presets].
func DeletedUnhinted() harness.Workload {
	return workloads.MustFindPreset(Presets(), "cart-deleted-full")
}

// DeletedLate returns "cart-deleted-late" of [Presets].
func DeletedLate() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-deleted-late") }

// LastWriteWins returns "cart-lww" of [Presets].
func LastWriteWins() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-lww") }

// LastWriteHeld returns "cart-lww-held" of [Presets].
func LastWriteHeld() harness.Workload { return workloads.MustFindPreset(Presets(), "cart-lww-held") }
