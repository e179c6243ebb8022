// Package bench benchmarks a cluster of the reference store on one machine. It measures closed-loop
// throughput, open-loop latency at a given rate, and the servers' CPU time. Each node is a process,
// so that its CPU time is separate from that of the clients. It needs Linux. Run it with
// "make bench NAME=store".
package bench
