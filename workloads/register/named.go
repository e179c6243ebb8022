package register

import (
	"cartwheel/harness"
	"cartwheel/workloads"
)

// Workload returns "register" of [Presets].
func Workload() harness.Workload { return workloads.MustFindPreset(Presets(), "register") }

// Owners returns "register-owners" of [Presets].
func Owners() harness.Workload { return workloads.MustFindPreset(Presets(), "register-owners") }

// One returns "register-one" of [Presets].
func One() harness.Workload { return workloads.MustFindPreset(Presets(), "register-one") }

// Mended returns "register-mended" of [Presets].
func Mended() harness.Workload { return workloads.MustFindPreset(Presets(), "register-mended") }

// LastWrite returns "register-lww" of [Presets].
func LastWrite() harness.Workload { return workloads.MustFindPreset(Presets(), "register-lww") }

// Weak returns "register-weak" of [Presets].
func Weak() harness.Workload { return workloads.MustFindPreset(Presets(), "register-weak") }
