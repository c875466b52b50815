package foreign

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// testVaultOnEtcd starts Vault while client1 is down. Vault takes its endpoints from the member list, so it survives
// the later loss of client2 only if client1 stayed in that list.
func testVaultOnEtcd(t *testing.T, cluster *local.Cluster) {
	clients := cluster.NodesWithRole(paxos.ClientRole)
	c := connectEtcd(t, clients[1].Etcd)
	eventually(t, "both members are listed", func() bool {
		list, err := c.MemberList(timeoutContext(t))
		return err == nil && len(list.Members) == 2
	})
	testutil.Must(t, cluster.Stop(timeoutContext(t), "client1"))
	storage := fmt.Sprintf(`storage "etcd" {
  address    = "http://%s,http://%s"
  ha_enabled = "true"
}`, clients[0].Etcd, clients[1].Etcd)
	vaultThroughFailover(t, storage, func() {
		testutil.Must(t, cluster.Start("client1"), cluster.WaitJoined(timeoutContext(t), nil, "client1"))
		failOver(t, cluster, "client2")
	})
}

func testVaultOnConsul(t *testing.T, cluster *local.Cluster) {
	storage := fmt.Sprintf(`storage "consul" { address = %q }`, cluster.NodesWithRole(paxos.ClientRole)[0].Consul)
	vaultThroughFailover(t, storage, func() { failOver(t, cluster) })
}

// vaultThroughFailover writes a secret before the fault and one after it. Then the standby takes over and reads both.
func vaultThroughFailover(t *testing.T, storage string, fault func()) {
	active, standby := startVault(t, storage), startVault(t, storage)
	unseal := active.initialise(t)
	standby.token = active.token
	active.call(t, "PUT sys/unseal", unseal, nil)
	active.call(t, "POST sys/mounts/kv", `{"type":"kv"}`, nil)
	standby.call(t, "PUT sys/unseal", unseal, nil)
	active.call(t, "PUT kv/before", `{"value":"before"}`, nil)

	fault()
	active.call(t, "PUT kv/after", `{"value":"after"}`, nil)
	active.stop()
	for _, name := range []string{"before", "after"} {
		var secret struct{ Data struct{ Value string } }
		if standby.call(t, "GET kv/"+name, "", &secret); secret.Data.Value != name {
			t.Errorf("the secret %s is %q", name, secret.Data.Value)
		}
	}
}

type vault struct {
	*daemon
	address, token string
}

func startVault(t *testing.T, storage string) *vault {
	dir, address, peer := t.TempDir(), ports.Free(t), ports.Free(t)
	writeFile(t, dir, "vault.hcl", `%s
listener "tcp" {
  address         = %[2]q
  cluster_address = %[3]q
  tls_disable     = true
}
api_addr      = "http://%[2]s"
cluster_addr  = "https://%[3]s"
disable_mlock = true
`, storage, address, peer)
	cmd := installedCommand(context.Background(), t, dir, "vault", "server", "-config=vault.hcl")
	return &vault{daemon: startDaemon(t, cmd), address: address}
}

// initialise initialises Vault and sets v.token. It returns the body of the request that unseals Vault.
func (v *vault) initialise(t *testing.T) (unseal string) {
	var secrets struct {
		Keys  []string
		Token string `json:"root_token"`
	}
	v.call(t, "PUT sys/init", `{"secret_shares":1,"secret_threshold":1}`, &secrets)
	v.token = secrets.Token
	return fmt.Sprintf(`{"key":%q}`, secrets.Keys[0])
}

// call repeats a request, "METHOD PATH", until it succeeds.
func (v *vault) call(t *testing.T, line, body string, answer any) {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	eventually(t, "Vault answers "+line, func() bool {
		request, err := http.NewRequestWithContext(timeoutContext(t), method, "http://"+v.address+"/v1/"+path,
			strings.NewReader(body))
		testutil.Must(t, err)
		request.Header.Set("X-Vault-Token", v.token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode < 300 && (answer == nil || json.NewDecoder(response.Body).Decode(answer) == nil)
	})
}
