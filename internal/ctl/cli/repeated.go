package cli

import (
	"cmp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
)

// Repeatable is the value of a flag that collects all its arguments, as pflag's lists do.
type Repeatable interface{ MayRepeat() }

// refuseRepeatedFlags fails if a flag that takes one value was given two different ones. pflag keeps only the last.
func refuseRepeatedFlags(cmd *cobra.Command, line []string) error {
	_, args, err := cmd.Root().Find(line)
	if err != nil || cmd.DisableFlagParsing {
		return err
	}
	var repeated error
	first := map[string]string{}
	err = cmd.Flags().ParseAll(args, func(flag *pflag.Flag, value string) error {
		_, mayRepeat := flag.Value.(Repeatable)
		if kind := flag.Value.Type(); mayRepeat || kind == "stringSlice" || kind == "stringArray" {
			return nil
		}
		if earlier, has := first[flag.Name]; has && earlier != value && repeated == nil {
			repeated = exit.Errorf(exit.Usage, "it takes one value; run the command once for each",
				"--%s is given twice, as %s and as %s", flag.Name, human.Quote(earlier), human.Quote(value))
		}
		first[flag.Name] = value
		return nil
	})
	return cmp.Or(repeated, err)
}
