//go:build pins

package foreign

// These imports keep the modules of the foreign suites, and what they need, in go.mod. Nothing builds this file.
import (
	_ "github.com/hashicorp/consul/api"
	_ "go.etcd.io/etcd/tests/v3/framework/integration"
	_ "k8s.io/apiserver/pkg/storage/cacher"
	_ "k8s.io/apiserver/pkg/storage/etcd3/testing"
	_ "k8s.io/apiserver/pkg/storage/testing"
)
