package cli

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
)

// Repeatable is the value of a flag that collects all its arguments, as pflag's lists do.
type Repeatable interface{ MayRepeat() }

// octal matches the numbers that pflag reads with base 8.
var octal = regexp.MustCompile(`^0\d+$`)

// refuseMisreadFlags fails if pflag would misread a flag: it keeps only the last of two different values, and it reads
// 010 as 8.
func refuseMisreadFlags(cmd *cobra.Command, line []string) error {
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
		if strings.Contains(flag.Value.Type(), "int") && octal.MatchString(value) {
			return exit.Errorf(exit.Usage, "leave out the zeros at its beginning",
				"--%s %s is ambiguous", flag.Name, value)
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
