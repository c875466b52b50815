// Package packs keeps the values of the key-value store on disk, in immutable files called packs. Keys stay in the
// trees of package kv. A change is one version of a key, and points to its value in a pack. A change is kept while the
// state contains it, and dead afterwards. A save writes the new changes, and one bit for each old change that says
// whether it is kept.
//
// A root is a snapshot file that lists packs instead of holding the values. A learner has two, the newest and the
// previous one. A Shelf manages the packs of one learner. This package does not decide when to save, and does not write
// roots: package snapshot does, and calls this package through the interface snapshot.Shelf.
//
// # Formats
//
// A pack holds the values of some changes, and then their heads. A head is a change without its value. Values and heads
// are sorted by key and revision. Numbers are varints, a key follows its length, and a hash is an xxHash64 in eight
// bytes.
//
//	0                       headsAt                size
//	+-------+-------+-------+------+------+--------+
//	| value | value |  ...  | head | head |  ...   |
//	+-------+-------+-------+------+------+--------+
//
//	head:  | key | mod | sub | create | version | lease | size of the value | hash of the value |
//
// A root has a note for each of its packs, and a body. Bit i%8 of byte i/8 is set if the state keeps the pack's change
// i. The sum adds up a hash of each kept head, so it does not depend on which pack holds a change.
//
//	note:  | headsAt | number of changes | hash of all heads | bits |
//	body:  | sum (8 bytes) | kv.View.WriteRoot |
//
// So the root's checksum protects the heads, and the hashes in the heads protect the values.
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
// A save writes a pack (stage.go), and later saves clear its bits (plan.go). When the pack is mostly dead, small or
// damaged, a save copies its kept changes to a new pack, and retires the old pack. The files are removed when neither
// root lists the pack, and a walk over the whole state has confirmed that no change needs it. Older views can still
// read the pack, because its files stay open until Go's garbage collector finds it unreachable.
//
// # Damage
//
// A value that does not match its hash is read from the twin, or fetched from another learner (repair.go). Its pack is
// marked as damaged, and the next save writes the value to a new pack. A value of which no copy exists stays in its old
// pack, and only reads of that value fail.
package packs
