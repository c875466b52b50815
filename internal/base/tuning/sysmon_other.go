//go:build !unix

package tuning

// Restart does nothing on this platform, where a process cannot replace its own program.
func Restart() {}

// Environment returns env.
func Environment(env, _ []string) []string { return env }
