// Package page serves the web page of a client service: its files, its feed, its scenes and its faults.
//
// The files are in internal/page/ui, the feed is gathered by internal/page/observe, and the scenes are in
// internal/page/scene. The page reads and writes keys through the ordinary routes, with its user's token. Only the
// labels of votes need a check of rights here.
package page
