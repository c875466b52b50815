//go:build !linux

package httpbase

func limitUnsent(uintptr) {}
