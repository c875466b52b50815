//go:build !linux

package wal

import "os"

// CheckFileSystem accepts every directory. File system types are detected only on Linux.
func CheckFileSystem(string) error { return nil }

// SpaceOf returns the zero Space, which means unknown.
func SpaceOf(string) (Space, error) { return Space{}, nil }

func sameFileSystem(_, _ os.FileInfo) bool { return false }

func fdatasync(f *os.File) error { return f.Sync() }
