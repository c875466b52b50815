//go:build !linux

package httpio

func limitUnsent(uintptr) {}
