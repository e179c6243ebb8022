package hint

import "time"

// slowdown is the factor by which delivery starts below the full rate.
const slowdown = 16

// A pace limits the speed of delivery to one owner. It starts with one delivery at a time and a
// fraction of the rate, because an owner that has just come back has a cold cache and gets hints
// from all nodes. Both double after each complete page. After a failure it starts again.
type pace struct {
	rateMax   float64 // bytes a second
	windowMax int     // simultaneous deliveries

	rate   float64
	window int
	paid   time.Duration // time at which the rate limit has caught up with the bytes sent so far
}

func newPace(bytesPerSecond, windowMax int) *pace {
	p := &pace{rateMax: float64(bytesPerSecond), windowMax: windowMax}
	p.failed()
	return p
}

// failed resets the pace to its start.
func (p *pace) failed() { p.rate, p.window = max(p.rateMax/slowdown, 1), 1 }

// delivered notes that a complete page was delivered.
func (p *pace) delivered() {
	p.rate, p.window = min(2*p.rate, p.rateMax), min(2*p.window, p.windowMax)
}

// spend counts bytes that are about to be sent, and returns how long to wait first (token bucket).
// After a pause, the bytes of one second may go at once.
func (p *pace) spend(now time.Duration, bytes int) (wait time.Duration) {
	p.paid = max(p.paid, now-time.Second)
	wait = max(p.paid-now, 0)
	p.paid += time.Duration(float64(bytes) / p.rate * float64(time.Second))
	return wait
}
