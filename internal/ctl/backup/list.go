package backup

import (
	"errors"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/paxos"
)

func listBackups(pr *cli.Printer) *cobra.Command {
	var s3 backups.S3
	cmd := &cobra.Command{
		Use: "list PLACE", Short: "Lists the backups in a directory or a bucket.", Args: cli.ExactArgs("PLACE"),
		SuggestFor: []string{"ls"},
		Long: `The oldest comes first. It reads only the start and the end of each, which is
enough to detect a truncated backup; verify reads everything. Exit code 3: PLACE does not exist.`,
		Example: "  paxosctl backup list backups\n" +
			"  paxosctl backup list s3://company-backups/paxos -o json | jq -r '.[-1].file'",
	}
	s3Flag(cmd, pr, &s3)
	s3TimeoutFlag(cmd, &s3)
	pr.OutputFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		place, err := backups.At(args[0], s3)
		if err != nil {
			return placeError(err)
		}
		defer place.Close()
		found, err := backups.Backups(cmd.Context(), place, paxos.ClusterID{})
		if errors.Is(err, fs.ErrNotExist) && !strings.HasPrefix(args[0], "s3://") {
			return exit.Errorf(exit.NotFound, "", "there is no directory %s", human.Cell(args[0]))
		}
		if err != nil {
			return placeError(err)
		}
		if files, _ := archive.List(cmd.Context(), place); len(files) > 0 { // listing has just succeeded above
			pr.Inform("there is an archive too: see paxosctl backup show %s", human.Quote(args[0]))
		}
		list := make([]ListEntry, len(found))
		for i, b := range found {
			list[i] = ListEntry{place.Address(b.Name), b.Cluster, b.Time, b.Slot, paxos.Number(b.Size), "", ""}
			if b.Damage != nil {
				list[i].Damage = b.Damage.Error()
			}
			if b.ReadError != nil {
				list[i].Unread = "not read: " + b.ReadError.Error()
			}
		}
		return pr.Print(list, func(row func(...any)) {
			row("BACKUP", "CLUSTER", "TIME", "SIZE", "DAMAGE")
			for _, b := range list {
				row(human.Cell(b.File), b.Cluster, b.Time.Format(time.DateTime+" UTC"), human.Bytes(b.Bytes),
					human.Dash(human.OptionalCell(b.Damage+b.Unread)))
			}
		})
	}
	return cmd
}

// ListEntry describes one backup in the output of paxosctl backup list.
type ListEntry struct {
	File    string          `json:"file"`
	Cluster paxos.ClusterID `json:"cluster"`
	Time    time.Time       `json:"time"`
	Slot    paxos.Slot      `json:"slot"`
	Bytes   paxos.Number    `json:"bytes"`
	// Damage describes a visible defect.
	Damage string `json:"damage,omitempty"`
	// Unread is why the backup could not be read, for example because it is in cold storage.
	Unread string `json:"unread,omitempty"`
}
