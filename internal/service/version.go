package service

import (
	"runtime/debug"
	"strings"
)

// A build outside a checkout sets the version and the commit with -ldflags -X (see the Dockerfile).
var stampedVersion, stampedCommit string

// Version is the program's version and commit, as the build stamped them.
func Version() string {
	if stampedVersion != "" {
		return strings.TrimSpace(stampedVersion + " " + short(stampedCommit))
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	version := info.Main.Version
	for _, kv := range info.Settings {
		if kv.Key == "vcs.revision" {
			version += " " + short(kv.Value)
		}
	}
	return version
}

// short abbreviates a commit's hash.
func short(commit string) string { return commit[:min(12, len(commit))] }
