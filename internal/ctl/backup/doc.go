// Package backup has the commands backup, restore and recover. The files plan_*.go decide what restore and recover do,
// from what the nodes report, and do no I/O. Package backups stores the files, and package undo writes selected keys
// into a running cluster.
package backup
