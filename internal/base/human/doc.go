// Package human formats numbers, lists and users' text for tables, sentences and shells. It does no I/O.
package human
