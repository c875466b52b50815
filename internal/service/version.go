package service

import (
	"runtime/debug"
	"strings"
)

// A build outside a checkout sets the version and the commit with -ldflags -X (see the Dockerfile).
var stampedVersion, stampedCommit string

// Version returns the program's version and commit, as the build stamped them.
func Version() string {
	if stampedVersion != "" {
		return strings.TrimSpace(stampedVersion + " " + shortHash(stampedCommit))
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	version := info.Main.Version
	for _, kv := range info.Settings {
		if kv.Key == "vcs.revision" {
			version += " " + shortHash(kv.Value)
		}
	}
	return version
}

// shortHash abbreviates a commit's hash.
func shortHash(commit string) string { return commit[:min(12, len(commit))] }
