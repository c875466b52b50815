// Package observe gathers the states, protocol events and health of all nodes into one feed, for the web page.
//
// It only reads routes that are open to everybody, and only while the feed has a subscriber. It serves no endpoint:
// internal/page does. It draws no conclusions of its own: internal/cluster/diagnose does.
package observe
