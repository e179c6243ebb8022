package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"cartwheel/internal/resource"
)

const (
	// The heap grows by gcPercentMax before a garbage collection while it is small. With the
	// default of 100, collections took a tenth of the CPU time of puts and gets.
	gcPercentMin, gcPercentMax = 50, 400
	// garbageBytes is how much a heap of large values and cached blocks grows before a collection.
	garbageBytes = 96 << 20
	// memoryBytesMin is assumed if less memory is free at the start, which may be a passing state.
	memoryBytesMin = 256 << 20
)

// tuneGarbageCollector sets the runtime's memory limit and, unless GOGC is set, the heap's growth.
// A quarter of the memory is left for what the runtime does not count, such as the program's code.
func tuneGarbageCollector() {
	debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), max(resource.MemoryLimit(), memoryBytesMin)) / 4 * 3)
	if os.Getenv("GOGC") == "" {
		adjustGCPercent(0)
	}
}

// adjustGCPercent sets the heap's growth now, and again after each collection.
func adjustGCPercent(before int) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(samples)
	percent := gcPercent(samples[0].Value.Uint64(), samples[1].Value.Uint64())
	if percent != before { // a change stops all goroutines for a moment
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new(*byte), adjustGCPercent, percent)
}

// gcPercent returns by how much the heap may grow before the next collection. The cost of a
// collection depends on the scannable bytes, those with pointers, so only they earn more growth.
func gcPercent(liveBytes, scannableBytes uint64) int {
	percent := max(100*garbageBytes, gcPercentMax*scannableBytes) / max(liveBytes, 1)
	return int(min(max(percent, gcPercentMin), gcPercentMax)) / 25 * 25
}
