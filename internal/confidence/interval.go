package confidence

import "math"

// Interval returns the 95 % confidence interval of the failure rate, given the number of failures
// among n independent runs. It is Wilson's score interval, which also holds for small counts. For
// n = 0 it returns 0 to 1.
func Interval(failures, n int) (lo, hi float64) {
	if n <= 0 {
		return 0, 1
	}
	const z = 1.959963984540054 // the normal distribution's 97.5 % quantile
	share, count := float64(failures)/float64(n), float64(n)
	scale := 1 + z*z/count
	centre := (share + z*z/(2*count)) / scale
	half := z * math.Sqrt(share*(1-share)/count+z*z/(4*count*count)) / scale
	return max(0, centre-half), min(1, centre+half)
}
