package cli

import (
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/node/config"
	"paxos/internal/store/storeconfig"
)

// FromEnvironment returns the entries of a variable that holds a list.
func FromEnvironment(name string) []string { return config.SplitList(config.Variable(name)) }

// fileOf returns the file that a flag names. text is the flag's value. If it is empty, fileOf uses the flag's
// environment variable.
func fileOf(flag, text string) string { return config.InputOf(flag, text, text != "").File() }

// resolveData finds the directory of the local cluster.
func (env *Env) resolveData(flags *pflag.FlagSet) error {
	env.DataGiven = flags.Changed("data")
	dir, err := config.InputOf("data", env.Data, env.DataGiven).Directory()
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if dir != "" {
		env.Data = dir
	}
	return nil
}

// checkNoTLSWanted refuses to send anything in plain HTTP if a misspelt variable asks for TLS.
func checkNoTLSWanted() error {
	for _, v := range storeconfig.UnknownVariables() {
		if v.AsksForTLS {
			return exit.Errorf(exit.Usage, "set $PAXOS_TLS_CA, or write http:// before the endpoints",
				"refusing to connect without TLS while %+q is set; no request was sent", v.Name)
		}
	}
	return nil
}
