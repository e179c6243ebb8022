//go:build ignore

// Command yes acknowledges every operation without a store, to measure the bridge's overhead.
package main

import (
	"bufio"
	"os"
)

func main() {
	in := bufio.NewReader(os.Stdin)
	answer := `{"protocol":1,"can":["get","put"]}`
	for {
		if _, err := in.ReadSlice('\n'); err != nil {
			return
		}
		if _, err := os.Stdout.WriteString(answer + "\n"); err != nil {
			return
		}
		answer = `{"kind":"ok"}`
	}
}
