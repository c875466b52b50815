// Package httpbase has what all HTTP ports of a node share: limits, the statuses of errors, the guard against other
// sites' pages, and the log of faults. It has no endpoint, and knows neither gin nor the store.
package httpbase

const (
	// FewBytes bounds the header of a request, and a body that holds no value.
	FewBytes = 64 << 10
	// PartBytes is the most that is written under one deadline.
	PartBytes = 64 << 10
)
