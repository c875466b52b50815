package replicatest_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"paxos/replica"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

// boltGuests is a DiskMachine that records the visits of guests in bbolt. The field bug selects a deliberate fault.
type boltGuests struct {
	*bbolt.DB
	bug      string
	commands int // in memory only
}

var visits, receipts = []byte("visits"), []byte("receipts")

func openGuests(bug string) func(dir string) (*boltGuests, error) {
	return func(dir string) (*boltGuests, error) {
		options := bbolt.Options{NoSync: true, NoGrowSync: true, PageSize: 1024}
		if bug != "" {
			options.InitialMmapSize = 1 << 20 // large enough that no batch must wait for a view to remap the file
		}
		db, err := bbolt.Open(filepath.Join(dir, "db"), 0o600, &options)
		if err != nil {
			return nil, err
		}
		return &boltGuests{DB: db, bug: bug}, db.Update(createBuckets)
	}
}

func createBuckets(tx *bbolt.Tx) error {
	_, first := tx.CreateBucketIfNotExists(visits)
	_, second := tx.CreateBucketIfNotExists(receipts)
	return errors.Join(first, second)
}

func clearBuckets(tx *bbolt.Tx) error {
	return errors.Join(tx.DeleteBucket(visits), tx.DeleteBucket(receipts), createBuckets(tx))
}

func contents(tx *bbolt.Tx, bucket []byte) map[string]string {
	all, c := map[string]string{}, tx.Bucket(bucket).Cursor()
	for k, v := c.First(); k != nil; k, v = c.Next() {
		all[string(k)] = string(v)
	}
	return all
}

func (g *boltGuests) read(bucket []byte) (all map[string]string) {
	if err := g.View(func(tx *bbolt.Tx) error { all = contents(tx, bucket); return nil }); err != nil {
		panic(err)
	}
	return all
}

func (g *boltGuests) Receipts() (all [][]byte, _ error) {
	for _, data := range g.read(receipts) {
		all = append(all, []byte(data))
	}
	return all, nil
}

func (g *boltGuests) Restore(r io.Reader) error {
	if g.bug == "clears first" {
		if err := g.Update(clearBuckets); err != nil {
			return err
		}
	}
	return g.Update(func(tx *bbolt.Tx) error {
		var all map[string]string
		err := json.NewDecoder(r).Decode(&all)
		if g.bug != "stale state" {
			err = errors.Join(err, clearBuckets(tx))
		}
		for k, v := range all {
			err = errors.Join(err, tx.Bucket(visits).Put([]byte(k), []byte(v)))
		}
		return err
	})
}

// transaction implements both replica.Batch (a write transaction) and replica.View (a read transaction).
type transaction struct {
	*bbolt.Tx
	g        *boltGuests
	commands int
}

func (g *boltGuests) Begin() (replica.Batch, error) {
	tx, err := g.DB.Begin(true)
	return &transaction{tx, g, g.commands}, err
}

func (g *boltGuests) Freeze() (replica.View, error) {
	tx, err := g.DB.Begin(false)
	return &transaction{Tx: tx, g: g}, err
}

func (t *transaction) Close() error { return t.Rollback() }

func (t *transaction) WriteTo(w io.Writer) (int64, error) {
	all := contents(t.Tx, visits)
	switch t.g.bug {
	case "shared freeze":
		all = t.g.read(visits)
	case "missing field":
		delete(all, "a")
	}
	return 0, json.NewEncoder(w).Encode(all)
}

// split commits, and continues in a new transaction.
func (t *transaction) split() (err error) {
	if err = t.Tx.Commit(); err == nil {
		t.Tx, err = t.g.DB.Begin(true)
	}
	return err
}

func (t *transaction) Apply(index uint64, _ time.Duration, command []byte) (result []byte, err error) {
	verb, name, _ := bytes.Cut(command, []byte(" "))
	result = bytes.Clone(t.Bucket(visits).Get(name))
	switch string(verb) {
	case "enter":
		err = t.Bucket(visits).Put(name, fmt.Appendf(nil, "%s %d", result, index))
	case "leave":
		err = t.Bucket(visits).Delete(name)
	}
	switch t.commands++; t.g.bug {
	case "random":
		result = fmt.Append(nil, rand.Uint64())
	case "clock":
		result = fmt.Append(nil, time.Now().Unix())
	case "reads beside the batch":
		result = []byte(t.g.read(visits)[string(name)])
	case "writes beside the batch":
		err = t.split()
	case "counts in memory":
		result = fmt.Append(nil, t.commands)
	case "error":
		err = errors.New("a bad command")
	}
	return result, err
}

func (t *transaction) Commit(r replica.Receipt) (err error) {
	switch t.g.commands = t.commands; t.g.bug {
	case "no receipt":
		return t.Tx.Commit()
	case "two transactions":
		err = t.split()
		<-time.After(time.Millisecond * 3 / 2) // simulated time, so that a crash image is taken here on every run
	case "deletes too many":
		r.Obsolete++
	case "deletes none":
		r.Obsolete = 0
	case "hangs":
		select {}
	}
	for key := range contents(t.Tx, receipts) {
		if binary.BigEndian.Uint64([]byte(key)) < r.Obsolete {
			err = errors.Join(err, t.Bucket(receipts).Delete([]byte(key)))
		}
	}
	return errors.Join(err, t.Bucket(receipts).Put(binary.BigEndian.AppendUint64(nil, r.Index), r.Data), t.Tx.Commit())
}

func diskSimulation(bug string) replicatest.DiskSimulation[*boltGuests] {
	return replicatest.DiskSimulation[*boltGuests]{Open: openGuests(bug), Command: simulation("").Command,
		State: func(g *boltGuests) any { return g.read(visits) }, Commands: 16, Seeds: 20}
}

func TestSimulateDiskPassesACorrectMachine(t *testing.T) {
	t.Parallel()
	s := diskSimulation("")
	s.Commands, s.Seeds = 0, 2
	replicatest.SimulateDisk(t, s)
}

func TestFindDiskComparesResultsWithoutState(t *testing.T) {
	t.Parallel()
	s := diskSimulation("writes beside the batch")
	s.State = nil
	if f := replicatest.FindDisk(t, s); f == nil || f.Cause != replicatest.OutsideBatch {
		t.Errorf("FindDisk = %v, want the cause OutsideBatch", f)
	}
}

func TestNewDiskClusterKeepsAndLosesFiles(t *testing.T) {
	t.Parallel()
	c := replicatest.NewDiskCluster(t, 1, openGuests(""))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	enter := func(want string) {
		t.Helper()
		earlier, err := c.Replicas[0].Propose(ctx, []byte("enter a"))
		if testutil.Must(t, err); strings.TrimSpace(string(earlier)) != want {
			t.Errorf("the earlier visits are %q, want %q", earlier, want)
		}
	}
	enter("")
	path := c.Machines[0].Path()
	c.Stop(0)
	if c.Start(0); c.Machines[0].Path() != path {
		t.Errorf("the file has moved from %s to %s", path, c.Machines[0].Path())
	}
	enter("1")
	c.LoseDisk(0)
	c.Start(0)
	enter("")
}
