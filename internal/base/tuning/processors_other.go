//go:build !unix

package tuning

func readUsage() (usage, bool) { return usage{}, false }
