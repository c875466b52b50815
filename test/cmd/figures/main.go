// Command figures updates the numbers in docs/design/testing.md from the saved totals of long test runs; see -h.
package main

import (
	"os"

	"paxos/internal/base/figures"
)

func main() { os.Exit(figures.Run(os.Args[1:], os.Stdout, os.Stderr)) }
