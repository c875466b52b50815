// Package show has the commands ui and scene, which show a cluster to people.
//
// The page itself is served by internal/page, and the scenes are in internal/page/scene.
package show
