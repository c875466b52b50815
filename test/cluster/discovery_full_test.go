//go:build full

package cluster

import ()
