// Command hour sleeps for an hour in a bubble, and then provokes a panic and a deadlock.
package main

import (
	"fmt"
	"strings"
	"time"

	"cartwheel/harness/reference/sim/bubble"
)

func main() {
	if err := bubble.Run(func() {
		begin := time.Now()
		time.Sleep(time.Hour)
		fmt.Println(time.Since(begin))
	}); err != nil {
		fmt.Println(err)
	}
	if err := bubble.Run(func() {
		panic("ouch")
	}); err != nil && strings.Contains(err.Error(), "ouch") {
		fmt.Println("panic caught")
	}
	if err := bubble.Run(func() {
		<-make(chan int)
	}); err != nil && strings.Contains(err.Error(), "deadlock") {
		fmt.Println("deadlock caught")
	}
}
