package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/newfile"
)

// Tokens holds the saved logins, by the cluster's addresses (TokenKey), so that no other cluster gets a token.
type Tokens map[string]SavedLogin

// SavedLogin is a login with the way to its cluster, so that paxosctl logout needs no flags.
type SavedLogin struct {
	client.Login
	// IsLoggedOut marks a token that no command uses, and that its cluster has yet to end.
	IsLoggedOut bool            `json:"logged_out,omitempty"`
	Endpoints   []string        `json:"endpoints,omitempty"`
	TLS         client.TLSFiles `json:"tls,omitzero"`
	Context     string          `json:"context,omitempty"`
	Namespace   string          `json:"namespace,omitempty"` // "" unless the cluster is on Kubernetes
}

// Add saves a login at a cluster. A token that it replaces stays valid, so it is kept for the next logout, until it
// expires.
func (t Tokens) Add(p *Cluster, l client.Login) {
	key := p.TokenKey()
	if old, found := t[key]; found {
		replaced := p.savedLogin(old.Login)
		replaced.IsLoggedOut = true
		t[fmt.Sprintf("%s (login %d)", key, old.Expires.UnixMicro())] = replaced
	}
	t[key] = p.savedLogin(l)
	maps.DeleteFunc(t, func(_ string, l SavedLogin) bool { return l.IsLoggedOut && time.Now().After(l.Expires) })
}

func (p *Cluster) savedLogin(l client.Login) SavedLogin {
	if p.IsProxied() {
		return SavedLogin{Login: l, Context: p.apiServer.Context, Namespace: p.apiServer.Namespace}
	}
	saved, scheme := SavedLogin{Login: l, TLS: p.tlsFiles}, "http://"
	if p.Secure {
		scheme = "https://"
	}
	for _, address := range p.Endpoints {
		if !strings.Contains(address, "://") {
			address = scheme + address
		}
		saved.Endpoints = append(saved.Endpoints, address)
	}
	for _, file := range []*string{&saved.TLS.Authorities, &saved.TLS.Certificate, &saved.TLS.Key} {
		if absolute, err := filepath.Abs(*file); err == nil && *file != "" {
			*file = absolute
		}
	}
	return saved
}

// ClusterOfLogin returns the cluster of a saved login, with a client that sends its token. key is the login's key in
// Tokens. If the login does not say how to reach its cluster, the default cluster must be that one.
func (env *Env) ClusterOfLogin(ctx context.Context, key string, saved SavedLogin) (*Cluster, error) {
	other := *env
	other.Login = credentials{basic: client.Bearer(saved.Token)}
	if saved.Namespace != "" || len(saved.Endpoints) > 0 {
		other.Kube = KubeFlags{Enabled: saved.Namespace != "", context: saved.Context, namespace: saved.Namespace}
		other.target = target{endpoints: endpoints{list: saved.Endpoints, source: "the saved login"}}
		other.tls = saved.TLS
		return other.findCluster(ctx)
	}
	p, err := other.findCluster(ctx)
	if err == nil && p.TokenKey() != key {
		p.Close()
		return nil, exit.Errorf(exit.Usage, "name it with $PAXOS_ENDPOINTS, or give up with paxosctl logout --forget",
			"the saved login does not say how to reach %s", key)
	}
	return p, err
}

// TokenFile returns the path of the file in which paxosctl login saves tokens.
func TokenFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "paxosctl", "tokens.json"), err
}

// TokenKey returns the cluster's key in Tokens.
func (p *Cluster) TokenKey() string {
	if p.IsProxied() {
		return p.apiServer.Kubectl("")
	}
	list := slices.Clone(p.Endpoints)
	slices.Sort(list)
	return strings.Join(list, ",")
}

// ReadTokens reads the saved tokens. A missing file means that there are none.
func ReadTokens() (Tokens, error) {
	path, err := TokenFile()
	if err != nil {
		return Tokens{}, nil // no configuration directory
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Tokens{}, nil
	}
	list := Tokens{}
	if err == nil {
		err = json.Unmarshal(text, &list)
	}
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "paxosctl logout --forget removes it",
			"the file of tokens %s cannot be read: %w", path, err)
	}
	return list, nil
}

// Save writes the tokens to TokenFile, which only the user can read. Without tokens it removes the file.
func (t Tokens) Save() error {
	path, err := TokenFile()
	if err != nil {
		return err
	}
	if len(t) == 0 {
		return os.RemoveAll(path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := newfile.Create(path, 0o600)
	if err != nil {
		return err
	}
	return file.Finish(json.NewEncoder(file).Encode(t))
}

// find returns the cluster's login, or else the longest-lived login for a superset of its addresses.
func (t Tokens) find(p *Cluster) (login SavedLogin, found bool) {
	if login, found = t[p.TokenKey()]; found || p.IsProxied() {
		return login, found
	}
	for name, l := range t {
		addresses := strings.Split(name, ",")
		covers := !slices.ContainsFunc(p.Endpoints, func(e string) bool { return !slices.Contains(addresses, e) })
		if covers && (!found || l.Expires.After(login.Expires)) {
			login, found = l, true
		}
	}
	return login, found
}

// tokenFor returns the Authorization header for the cluster's saved token, even if the token has expired. The store
// rejects an expired token, whereas a request with only a certificate might act as root.
func tokenFor(p *Cluster) (authorization string, err error) {
	list, err := ReadTokens()
	maps.DeleteFunc(list, func(_ string, l SavedLogin) bool { return l.IsLoggedOut })
	if l, found := list.find(p); found {
		return client.Bearer(l.Token), nil
	}
	return "", err
}
