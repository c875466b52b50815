package etcddb

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

// keyValue returns a change of a key. Its value is its mod revision, in decimal.
func keyValue(name string, create, mod, version, lease int64) *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: []byte(name), Value: fmt.Append(nil, mod), CreateRevision: create, ModRevision: mod,
		Version: version, Lease: lease}
}

// buildDatabase returns the bytes of a database that is compacted at revision 5, and has three keys and two leases.
// change may add to it.
func buildDatabase(t *testing.T, change func(*bbolt.Tx) error) []byte {
	t.Helper()
	w, err := Create(t.Context(), 0)
	testutil.Must(t, err)
	testutil.Must(t, w.db.Update(createBuckets), w.put(membersBucket, []byte("1"), nil))
	for _, k := range []*mvccpb.KeyValue{keyValue("a", 2, 3, 2, 0), keyValue("locks/x", 4, 4, 1, 7),
		keyValue("gone", 5, 5, 1, 7)} {
		testutil.Must(t, w.putMessage(keyBucket, revisionKey(kv.Revision(k.ModRevision), 0), k))
	}
	for _, l := range []*leasepb.Lease{{ID: 7, TTL: 60}, {ID: -1, TTL: 90, RemainingTTL: 30}} {
		testutil.Must(t, w.putMessage(leaseBucket, bigEndian(uint64(l.ID)), l))
	}
	testutil.Must(t, w.writeMeta(5), w.commit(), w.db.Update(change))
	return contentOf(t, w)
}

func contentOf(t *testing.T, w *Writer) []byte {
	var content bytes.Buffer
	testutil.Must(t, w.Copy(func(int64) io.Writer { return &content }), w.Close())
	return content.Bytes()
}

func putMessage(tx *bbolt.Tx, bucket string, key []byte, m proto.Message) error {
	value, err := proto.Marshal(m)
	return errors.Join(err, tx.Bucket([]byte(bucket)).Put(key, value))
}

func noChange(*bbolt.Tx) error { return nil }

func withChecksum(db []byte) []byte {
	sum := sha256.Sum256(db)
	return slices.Concat(db, sum[:])
}

func readDatabase(t *testing.T, content []byte) (*Database, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	testutil.Must(t, os.WriteFile(path, content, 0o600))
	file, err := os.Open(path)
	testutil.Must(t, err)
	defer file.Close()
	return Read(t.Context(), file, nil, func(int64, int64, int) {})
}

// successorState returns the encoded state with which a cluster that is restored from db would begin. It fails the test
// if that state cannot be read back.
func successorState(t *testing.T, db *Database) []byte {
	t.Helper()
	var b bytes.Buffer
	_, err := db.State.Successor(1 << 50).WriteTo(&b)
	testutil.Must(t, err)
	_, err = kv.Read(bytes.NewReader(b.Bytes()))
	testutil.Must(t, err)
	return b.Bytes()
}

func TestReadKeepsTheLastChangeOfEachKey(t *testing.T) {
	db, err := readDatabase(t, withChecksum(buildDatabase(t, func(tx *bbolt.Tx) error {
		return errors.Join(putMessage(tx, keyBucket, revisionKey(6, 0), keyValue("a", 2, 6, 3, 0)),
			putMessage(tx, keyBucket, append(revisionKey(7, 0), 't'), &mvccpb.KeyValue{Key: []byte("gone")}))
	})))
	testutil.Must(t, err)
	all, _ := db.State.Range(kv.Range{Span: kv.Prefix("")})
	want := []kv.KeyValue{{Key: "a", Value: "6", Create: 2, Mod: 6, Version: 3},
		{Key: kv.FlatKey("locks/x"), Value: "4", Create: 4, Mod: 4, Version: 1, Lease: 7}}
	if diff := cmp.Diff(want, all.KVs); diff != "" || db.State.Revision() != 7 || len(db.Notes) > 0 {
		t.Errorf("got revision %d and notes %q, want 7 and none; keys differ by: %s",
			db.State.Revision(), db.Notes, diff)
	}
	if l, _ := db.State.Lease(7); l.TTL != 60_000 || l.Due != 60_000 || len(l.Keys) != 1 {
		t.Errorf("lease 7 = %+v, want a TTL of 60 s, all of it left, and one key", l)
	}
	if l, _ := db.State.Lease(1<<64 - 1); l.TTL != 90_000 || l.Due != 30_000 {
		t.Errorf("lease -1 = %+v, want a TTL of 90 s with 30 s left", l)
	}
	successorState(t, db)
}

func TestReadAcceptsABumpedRevision(t *testing.T) {
	bumped := revisionKey(1_000_005, 0)
	db, err := readDatabase(t, buildDatabase(t, func(tx *bbolt.Tx) error {
		return errors.Join(tx.Bucket([]byte(keyBucket)).Put(bumped, nil),
			tx.Bucket([]byte(metaBucket)).Put([]byte(scheduledCompact), bumped))
	}))
	if err != nil || db.State.Revision() != 1_000_005 || db.State.Sizes().Keys != 3 {
		t.Fatalf("Read = %+v, %v; want revision 1000005 and 3 keys", db, err)
	}
}

// Notes say what the import had to change. The second list names what it cannot import: here a user's name and an
// alarm.
func TestReadReportsChangesAndUnimportableRecords(t *testing.T) {
	permission := func(kind authpb.Permission_Type, key, end string) *authpb.Permission {
		return &authpb.Permission{PermType: kind, Key: []byte(key), RangeEnd: []byte(end)}
	}
	corrupt, err := proto.Marshal(&pb.AlarmMember{MemberID: 1, Alarm: pb.AlarmType_CORRUPT})
	testutil.Must(t, err)
	content := buildDatabase(t, func(tx *bbolt.Tx) error {
		return errors.Join(
			putMessage(tx, keyBucket, revisionKey(6, 0), keyValue("orphan", 6, 6, 1, 8)),
			putMessage(tx, leaseBucket, binary.BigEndian.AppendUint64(nil, 9), &leasepb.Lease{ID: 9, TTL: 9e9}),
			putMessage(tx, rolesBucket, []byte("r"), &authpb.Role{KeyPermission: []*authpb.Permission{
				permission(authpb.Permission_READ, "a", "b"), permission(authpb.Permission_WRITE, "a", "b"),
				permission(authpb.Permission_READ, "z", "a")}}),
			putMessage(tx, usersBucket, []byte("root"), &authpb.User{Password: []byte("h"), Roles: []string{"root"}}),
			putMessage(tx, usersBucket, []byte("system:ann"), &authpb.User{Roles: []string{"r"}}),
			tx.Bucket([]byte(alarmBucket)).Put(corrupt, nil),
			tx.Bucket([]byte(authBucket)).Put([]byte(authEnabled), []byte{1}))
	})
	db, err := readDatabase(t, content)
	testutil.Must(t, err)
	for _, want := range []string{"no checksum", "cut to a year: 1", "not in the file: 1", `from "z" to "a"`} {
		if !strings.Contains(strings.Join(db.Notes, "\n"), want) {
			t.Errorf("no note says %q: %q", want, db.Notes)
		}
	}
	if all := strings.Join(db.Unimportable, "\n"); len(db.Unimportable) != 2 || !strings.Contains(all, `user "system:ann"`) ||
		!strings.Contains(all, "CORRUPT") {
		t.Errorf("records that cannot be imported = %q, want the user system:ann and the alarm", db.Unimportable)
	}
	users := db.State.Users()
	list, _ := users.PermissionsOf("r")
	if _, hash, _ := users.Login("root"); !users.Enabled() || hash != "h" || users.TokenKey() == string(db.Digest[:]) ||
		!slices.Equal(list, []kv.Permission{{Span: kv.Span{Key: "a", End: "b"}, Access: kv.MayReadWrite}}) {
		t.Errorf("users enabled %v, root's hash %q, permissions %v; want true, h, and read-write from a to b",
			users.Enabled(), hash, list)
	}
	if again, err := readDatabase(t, content); err != nil ||
		!bytes.Equal(successorState(t, db), successorState(t, again)) {
		t.Errorf("reading the file again yields a different state (error %v)", err)
	}
}

func TestReadRefusesASnapshotThatIsCutOrChanged(t *testing.T) {
	intact := withChecksum(buildDatabase(t, noChange))
	for size := HeadBytes; size < len(intact); size += 508 {
		_, err := readDatabase(t, intact[:size])
		if damage, ok := errors.AsType[*DamageError](err); (!ok || !damage.Cut) && size != len(intact)-sha256.Size {
			t.Errorf("file cut to %d of %d bytes: got %v, want a DamageError with Cut", size, len(intact), err)
		}
	}
	for at := 0; at < len(intact); at += 211 {
		changed := bytes.Clone(intact)
		changed[at] ^= 4
		if _, err := readDatabase(t, changed); !errors.As(err, new(*DamageError)) {
			t.Errorf("bit flipped in byte %d: got %v, want a DamageError", at, err)
		}
	}
}

// A member's file has no checksum, so a changed value goes unnoticed. But nothing may crash, or yield a broken state.
func TestReadSurvivesDamageWithoutAChecksum(t *testing.T) {
	intact := buildDatabase(t, func(tx *bbolt.Tx) (err error) {
		for n := int64(6); n < 300 && err == nil; n++ {
			err = putMessage(tx, keyBucket, revisionKey(kv.Revision(n), 0), keyValue(fmt.Sprint(n), n, n, 1, 7))
		}
		return err
	})
	rng, refused := rand.New(rand.NewPCG(1, 2)), 0
	for range 300 {
		changed := bytes.Clone(intact)
		changed[rng.IntN(len(intact)/4096)*4096+rng.IntN(1<<rng.IntN(13))] ^= 1 << rng.IntN(8)
		if db, err := readDatabase(t, changed); err == nil {
			successorState(t, db)
		} else if refused++; !errors.As(err, new(*DamageError)) && !errors.Is(err, ErrForeign) {
			t.Error(err)
		}
	}
	if refused < 30 {
		t.Errorf("%d damaged files were refused, want at least 30", refused)
	}
	gap := buildDatabase(t, func(tx *bbolt.Tx) error {
		return putMessage(tx, keyBucket, revisionKey(7, 0), keyValue("b", 6, 7, 2, 0))
	})
	if _, err := readDatabase(t, gap); err == nil || !strings.Contains(err.Error(), "revision 6 is missing") {
		t.Errorf("file without revision 6: got %v, want an error that names it", err)
	}
}

func TestReadRefusesTheFileOfARunningOrForeignProgram(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	w, err := bbolt.Open(path, 0o600, nil)
	testutil.Must(t, err)
	file, err := os.Open(path)
	testutil.Must(t, err)
	defer file.Close()
	if _, err := Read(t.Context(), file, nil, nil); !errors.Is(err, ErrInUse) {
		t.Errorf("Read of an open database = %v, want ErrInUse", err)
	}
	testutil.Must(t, w.Close())
	if _, err := Read(t.Context(), file, nil, func(int64, int64, int) {}); !errors.Is(err, ErrForeign) {
		t.Errorf("Read of a database without buckets = %v, want ErrForeign", err)
	}
}

func TestReadAcceptsRevisionGapsFromEtcdctlMigrate(t *testing.T) {
	member := buildDatabase(t, func(tx *bbolt.Tx) error {
		return putMessage(tx, keyBucket, revisionKey(90, 0), keyValue("/b", 70, 90, 1, 0))
	})
	for _, content := range [][]byte{member, withChecksum(member)} {
		db, err := readDatabase(t, content)
		testutil.Must(t, err)
		if successorState(t, db); db.State.Revision() != 90 {
			t.Errorf("revision = %d, want 90", db.State.Revision())
		}
	}
}

// An earlier release of this store wrote snapshots for etcd that had no members and no users.
func TestReadWarnsOfOurSnapshotWithoutUsers(t *testing.T) {
	db, err := readDatabase(t, withChecksum(buildDatabase(t, func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(membersBucket)).Delete([]byte("1"))
	})))
	if err != nil || !strings.Contains(fmt.Sprint(db.Notes), "NO USERS") {
		t.Errorf("Read = %+v, %v; want the note NO USERS", db, err)
	}
}

// The appendix follows the database, and holds the part of the state that etcd cannot store: here the annotations.
func TestReadAcceptsOnlyACompleteAppendix(t *testing.T) {
	importer := kv.NewImporter()
	for i := range 2 * BatchBytes / pageBytes {
		name, at := fmt.Sprint(i), kv.Revision(i+2)
		testutil.Must(t, importer.Put(kv.KeyValue{Key: name, Value: name, Create: at, Mod: at, Version: 1}),
			importer.Put(kv.KeyValue{Key: kv.Leased.Key(name), Create: at, Mod: at, Version: 1}))
	}
	view, _ := importer.Finish(9999)
	w, err := Create(t.Context(), 0)
	testutil.Must(t, err)
	testutil.Must(t, w.Fill(bytes.NewReader(successorState(t, &Database{State: view})), true))
	content := contentOf(t, w)
	db, err := readDatabase(t, withChecksum(content))
	testutil.Must(t, err)
	if !bytes.Equal(successorState(t, db), successorState(t, &Database{State: view.Successor(1 << 50)})) ||
		len(db.Notes) > 0 {
		t.Errorf("the state differs; notes: %q", db.Notes)
	}
	for size := len(content); size > 0; size -= pageBytes {
		if _, err := readDatabase(t, content[:size]); !errors.As(err, new(*DamageError)) {
			t.Errorf("file cut to %d of %d bytes: got %v, want a DamageError", size, len(content), err)
		}
	}
}

func TestPermissionKindsRoundTrip(t *testing.T) {
	for kind, want := range map[authpb.Permission_Type]kv.Access{authpb.Permission_READ: kv.MayRead,
		authpb.Permission_WRITE: kv.MayWrite, authpb.Permission_READWRITE: kv.MayRead | kv.MayWrite} {
		role := &authpb.Role{Name: []byte("r"), KeyPermission: []*authpb.Permission{{PermType: kind, Key: []byte("a")}}}
		addRole := func(tx *bbolt.Tx) error { return putMessage(tx, rolesBucket, role.Name, role) }
		db, err := readDatabase(t, buildDatabase(t, addRole))
		testutil.Must(t, err)
		got, _ := db.State.Users().PermissionsOf("r")
		if len(got) != 1 || got[0].Access != want || !proto.Equal(roleRecord("r", got), role) {
			t.Errorf("%v is read as %v, and written as %v", kind, got, roleRecord("r", got))
		}
	}
}
