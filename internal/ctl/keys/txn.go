package keys

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// Txn returns the command "paxosctl txn".
func Txn(env *cli.Env) *cobra.Command {
	var flags writeFlags
	cmd := &cobra.Command{
		Use: "txn [FILE|-]", Short: "Executes a transaction from a file or standard input, at one revision.",
		Long: `It runs THEN if all conditions hold, and otherwise ELSE. A failed condition is not an error: see
"succeeded". Write the JSON of POST /txn, or three parts separated by empty lines:

` + txnForm + `

The relations are =, !=, < and >. Put text with spaces in double quotes.`,
		Example: "  printf '%s\\n' 'value(\"color\") = \"green\"' '' 'put color blue' 'incr changes' '' 'get color' | paxosctl txn\n" +
			"  paxosctl txn transfer.json -o json\n  echo '{\"then\":[{\"put\":{\"key\":\"a\",\"value\":\"1\"}}]}' | paxosctl txn -",
	}
	flags.addFlags(cmd, false)
	env.StoreFlags(cmd, cli.RetryUsage)
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return cli.ExactArgs("FILE")(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts, err := flags.options(cmd)
		if err != nil {
			return err
		}
		txn, err := readTxn(cmd.Context(), env, args)
		if err != nil {
			return err
		}
		return env.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
			w, err := p.TxnJSON(ctx, txn, opts...)
			if err != nil {
				return env.WriteError(err)
			}
			recordWrite(env, fmt.Sprintf("the transaction was executed (succeeded: %v)", w.Succeeded), w)
			return printTxn(env, w)
		})
	}
	return cmd
}

const txnForm = "  value(KEY) = TEXT     mod(KEY) > N    exists(KEY)    conditions, all of which must hold;\n" +
	"  create(KEY) = N       version(KEY) = N    missing(KEY)    an empty list holds\n\n" +
	"  put KEY VALUE         get KEY [--prefix]    del KEY [--prefix]    THEN\n" +
	"  incr KEY [BY]         append KEY JSON|TEXT\n\n" +
	"  the same                                                        ELSE"

// readTxn returns a transaction as the JSON of POST /txn.
func readTxn(ctx context.Context, env *cli.Env, args []string) (json.RawMessage, error) {
	in, name := env.In, "standard input"
	switch {
	case len(args) == 1 && args[0] != "-":
		file, err := os.Open(args[0])
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "name a readable file, or use - for standard input", "%w", err)
		}
		defer func() { _ = file.Close() }()
		in, name = file, args[0]
	case cli.IsTerminal(env.In):
		return parseTxn(cli.Interruptible(ctx, in), func(part int) {
			env.Note("%s", []string{"conditions (an empty line ends them):", "THEN:", "ELSE:"}[part])
		})
	}
	text, err := io.ReadAll(io.LimitReader(cli.Interruptible(ctx, in), MaxInput+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", name, err)
	case len(text) > MaxInput:
		return nil, exit.Usagef("%s holds more than %d bytes", name, MaxInput)
	case bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")):
		return text, nil
	}
	return parseTxn(bytes.NewReader(text), func(int) {})
}

// readTxnParts reads the lines of the conditions, THEN and ELSE. It calls begin before each part, for a prompt.
func readTxnParts(in io.Reader, begin func(part int)) (parts [3][]string, err error) {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, MaxInput)
	for part := range parts {
		begin(part)
		for lines.Scan() {
			line := strings.TrimSpace(lines.Text())
			if line == "" {
				break
			}
			parts[part] = append(parts[part], line)
		}
	}
	if err := lines.Err(); err != nil {
		return parts, fmt.Errorf("the transaction cannot be read: %w", err)
	}
	for lines.Scan() {
		if line := strings.TrimSpace(lines.Text()); line != "" {
			return parts, exit.Usagef("%q comes after ELSE; an empty line ends a part", line)
		}
	}
	return parts, nil
}

// parseTxn converts a transaction in the text form (txnForm) to the JSON of POST /txn.
func parseTxn(in io.Reader, begin func(part int)) (json.RawMessage, error) {
	parts, err := readTxnParts(in, begin)
	if err != nil {
		return nil, err
	}
	var txn client.Txn
	for _, line := range parts[0] {
		c, err := parseCondition(line)
		if err != nil {
			return nil, err
		}
		txn.If = append(txn.If, c)
	}
	for i, list := range []*[]client.Operation{&txn.Then, &txn.Else} {
		for _, line := range parts[i+1] {
			op, err := parseOperation(line)
			if err != nil {
				return nil, err
			}
			*list = append(*list, op)
		}
	}
	if len(txn.If)+len(txn.Then)+len(txn.Else) == 0 {
		return nil, exit.Usagef("the transaction is empty")
	}
	return json.Marshal(txn.Shown())
}

func printTxn(env *cli.Env, w client.Written) error {
	return env.Print(w, func(row func(...any)) {
		row("SUCCEEDED", "REVISION", "SLOT")
		row(w.Succeeded, w.Revision, w.Slot)
		responseRows(row, w.Responses, "")
	})
}

// responseRows prints the answers of a transaction's operations. They are numbered 1., 2. and so on; indent is the
// number of the enclosing operation of a nested transaction.
func responseRows(row func(...any), answers []client.OpAnswer, indent string) {
	for i, r := range answers {
		at := fmt.Sprintf("%s%d.", indent, i+1)
		switch {
		case r.Txn != nil:
			row(at, "succeeded:", r.Txn.Succeeded)
			responseRows(row, r.Txn.Responses, at)
			continue
		case r.Key != nil:
			row(at, human.Cell(r.Key.Key), cli.ShortValue(*r.Key))
		case r.Deleted != 0:
			row(at, "deleted:", r.Deleted)
		}
		for _, k := range append(r.Keys, r.Prev...) {
			row(at, human.Cell(k.Key), cli.ShortValue(k))
		}
	}
}
