// Package trees wraps the copy-on-write B-trees of the state machines, so that the types of their fields do not mention
// package btree. It implements no tree itself: Of and MapOf return the wrapped trees.
//
// The compiler instantiates all methods of a generic type in every package that can reach the type, even through an
// unexported field. A field of type btree.BTreeG[T] in kv would make each importer of kv compile btree again. For the
// same reason Tree and Map have no methods, and no exported type or signature of a caller may mention btree.
// TestNoPackageCompilesGenericsOfItsImports in test/style enforces this rule.
//
// The trees have no locks: a tree belongs to one goroutine, or nobody writes to it any more.
package trees

import (
	"cmp"

	"github.com/tidwall/btree"
)

// Tree is an ordered set of items. Like a pointer, a copy of the struct refers to the same tree.
type Tree[T any] struct{ tree any }

// Map is an ordered map. Like a pointer, a copy of the struct refers to the same map.
type Map[K cmp.Ordered, V any] struct{ tree any }

// New returns an empty tree in the order of less.
func New[T any](less func(a, b T) bool) Tree[T] {
	return Tree[T]{btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

// NewMap returns an empty map whose nodes have the given degree, or btree's default for 0.
func NewMap[K cmp.Ordered, V any](degree int) Map[K, V] { return Map[K, V]{btree.NewMap[K, V](degree)} }

// Of returns the tree to read or change.
func Of[T any](t Tree[T]) *btree.BTreeG[T] { return t.tree.(*btree.BTreeG[T]) }

// MapOf returns the map to read or change.
func MapOf[K cmp.Ordered, V any](m Map[K, V]) *btree.Map[K, V] { return m.tree.(*btree.Map[K, V]) }

// Copy returns an independent tree, in constant time. It modifies the original's top-level struct to mark the nodes as
// shared, so only the tree's writer may call it.
func Copy[T any](t Tree[T]) Tree[T] { return Tree[T]{Of(t).Copy()} }

// CopyMap is Copy for a map.
func CopyMap[K cmp.Ordered, V any](m Map[K, V]) Map[K, V] { return Map[K, V]{MapOf(m).Copy()} }

// Head returns a copy of the top-level struct of a tree that is no longer written. The result can be passed to Copy
// while other goroutines read the original.
func Head[T any](t Tree[T]) Tree[T] { return Tree[T]{shallow(Of(t))} }

// MapHead is Head for a map.
func MapHead[K cmp.Ordered, V any](m Map[K, V]) Map[K, V] { return Map[K, V]{shallow(MapOf(m))} }

func shallow[T any](original *T) *T {
	head := *original
	return &head
}
