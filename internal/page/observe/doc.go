// Package observe gathers the states, protocol events and health of all nodes into one feed, for the web page.
//
// It changes nothing, and polls only while the feed has a subscriber. The feed has no keys or values. The package
// serves no endpoint: internal/page does. It draws no conclusions of its own: internal/cluster/diagnose does.
package observe
