// Package minheap delays the first garbage collection of paxosctl until its heap has 16 MiB. The program's libraries
// allocate about Go's own minimum of 4 MiB while they are initialized, so even the shortest command would spend a fifth
// of its CPU on collections. A program imports the package for this effect alone.
//
// It does not change later collections, a process with GOGC, or a node, which package tuning tunes.
package minheap

import (
	"os"
	"runtime"
	"runtime/debug"
)

// startPercent is the value of GOGC until the first collection. Go scales its minimum heap by it.
const startPercent = 400

// init cannot wait for main, because the first collection would begin before that.
func init() {
	if os.Getenv("GOGC") == "" && (len(os.Args) < 2 || os.Args[1] != "node") {
		delayCollection()
	}
}

func delayCollection() {
	usual := debug.SetGCPercent(startPercent)
	runtime.AddCleanup(new(*int), func(percent int) { debug.SetGCPercent(percent) }, usual)
}
