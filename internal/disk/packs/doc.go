// Package packs keeps the values of the key-value store on disk, in immutable files. Keys stay in the trees of package
// kv, and each change there points to its value. A save writes the changes that are new, and one bit for each old one.
//
// The package does not decide when to save, and does not write roots: it is the snapshot.Shelf of a learner's keeper.
//
// # Formats
//
// A pack holds the values of some changes, and then their heads. Both are sorted by key and revision. Numbers are
// varints, a key follows its length, and a hash is an xxHash64 in eight bytes.
//
//	0                       headsAt                size
//	+-------+-------+-------+------+------+--------+
//	| value | value |  ...  | head | head |  ...   |
//	+-------+-------+-------+------+------+--------+
//
//	head:  | key | mod | sub | create | version | lease | size of the value | hash of the value |
//
// A root (see package snapshot) has a note for each of its packs, and a body. Bit i%8 of byte i/8 is set if the state
// keeps the pack's change i. The sum adds a hash of each kept head, so it is the same however changes are packed.
//
//	note:  | headsAt | number of changes | hash of all heads | bits |
//	body:  | sum (8 bytes) | kv.View.WriteRoot |
//
// So the root's checksum covers the heads, and they cover the values.
//
// # Files
//
//	ID-NUMBER.pack      ID is drawn at each start, so no name is used for two contents
//	ID-NUMBER.twin      a second copy, in a cluster of fewer than three learners
//	ID-NUMBER.unsound   empty; says that the pack has a damaged value, so that the next start tries to repair it
//	ID-NUMBER.twin.tmp  being written
//	ID-NUMBER.part      from another learner, whose root is not complete here yet; survives a restart
//
// # Life of a pack
//
// A save writes a pack (stage.go), and later saves clear its bits (plan.go). When it is mostly dead, small or damaged,
// a save copies its kept changes to a new pack, and it retires. Its files are removed when neither root names it, and a
// walk over the whole state has found that nothing needs it. Older views can still read it, because it stays open until
// Go's collector finds it unreachable.
//
// # Damage
//
// A value that fails its hash is read from the twin, or fetched from another learner (repair.go). The next save writes
// it to a new pack. A value that nobody has stays in its old pack, and only reads of that value fail.
package packs
