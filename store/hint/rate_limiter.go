package hint

import "time"

// slowStartDivisor is the factor by which delivery starts below the full rate.
const slowStartDivisor = 16

// A slowStartLimiter limits the speed of delivery to one owner. It starts with one delivery at a
// time and a fraction of the rate, because an owner that has just come back has a cold cache and
// gets hints from all nodes. Both double after each complete page. After a failure it starts again.
type slowStartLimiter struct {
	rateMax        float64 // bytes a second
	concurrencyMax int     // simultaneous deliveries

	rate      float64
	window    int
	paidUntil time.Duration // time at which the rate limit has caught up with the bytes sent so far
}

func newSlowStartLimiter(bytesPerSecond, windowMax int) *slowStartLimiter {
	limiter := &slowStartLimiter{rateMax: float64(bytesPerSecond), concurrencyMax: windowMax}
	limiter.reset()
	return limiter
}

// reset returns to the initial rate and window.
func (l *slowStartLimiter) reset() { l.rate, l.window = max(l.rateMax/slowStartDivisor, 1), 1 }

// speedUp notes that a complete page was delivered.
func (l *slowStartLimiter) speedUp() {
	l.rate, l.window = min(2*l.rate, l.rateMax), min(2*l.window, l.concurrencyMax)
}

// reserve counts bytes that are about to be sent, and returns how long to wait first (token
// bucket). After a pause, the bytes of one second may go at once.
func (l *slowStartLimiter) reserve(now time.Duration, bytes int) (wait time.Duration) {
	l.paidUntil = max(l.paidUntil, now-time.Second)
	wait = max(l.paidUntil-now, 0)
	l.paidUntil += time.Duration(float64(bytes) / l.rate * float64(time.Second))
	return wait
}
