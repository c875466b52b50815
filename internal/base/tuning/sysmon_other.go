//go:build !unix

package tuning

// Restart does nothing here: a process cannot start another program.
func Restart() {}

// Environment returns env.
func Environment(env, _ []string) []string { return env }
