package cli

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/newfile"
)

// Tokens holds the saved logins, by the cluster's addresses (TokenKey), so that no other cluster gets a token.
type Tokens map[string]client.Login

// TokenFile returns the path of the file in which paxosctl login saves tokens.
func TokenFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "paxosctl", "tokens.json"), err
}

// TokenKey returns the cluster's key in Tokens.
func (p *Cluster) TokenKey() string {
	if p.Kube != nil {
		return p.Kube.Kubectl("")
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
		return nil,
			exit.Errorf(exit.Usage, "paxosctl logout removes it", "the file of tokens %s cannot be read: %w", path,
				err)
	}
	return list, nil
}

// Save writes the tokens to TokenFile, which only the user can read.
func (t Tokens) Save() error {
	path, err := TokenFile()
	if err != nil {
		return err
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
func (t Tokens) find(p *Cluster) (login client.Login, found bool) {
	if login, found = t[p.TokenKey()]; found || p.Kube != nil {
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
	if l, found := list.find(p); found {
		return client.Bearer(l.Token), nil
	}
	return "", err
}
