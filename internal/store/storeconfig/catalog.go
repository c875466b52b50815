package storeconfig

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Catalog has a client service's settings for service discovery.
type Catalog struct {
	OneNode      bool
	User         string
	PasswordFile string
	// Networks are the ranges that health checks may connect to. Settings.Check parses them.
	Networks []netip.Prefix

	networks []string
}

func (c *Catalog) flags(set *pflag.FlagSet) {
	set.StringSliceVar(&c.networks, "check-networks", nil,
		"ranges that HTTP and TCP health checks may connect to, such as 10.0.0.0/8 (default: none)")
	set.StringVar(&c.User, "catalog-user", "",
		"user as whom DNS and health checks act, if the store has users (in a cluster made closed: root)")
	set.StringVar(&c.PasswordFile, "catalog-password-file", "",
		"file with the password of --catalog-user; not needed with TLS")
	set.BoolVar(&c.OneNode, "catalog-one-node", false,
		"register all services on one node, not by their callers' addresses; for callers behind NAT")
}

func (c *Catalog) check() error {
	c.Networks = nil
	for _, text := range c.networks {
		network, err := netip.ParsePrefix(text)
		if ip, parseErr := netip.ParseAddr(text); parseErr == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err != nil {
			return fmt.Errorf("--check-networks: %q is not an IP address or a range such as 10.0.0.0/8", text)
		}
		c.Networks = append(c.Networks, network)
	}
	switch {
	case strings.Contains(c.User, ":"):
		return errors.New("--catalog-user: a name has no colon; put the password into --catalog-password-file")
	case c.User == "" && c.PasswordFile != "":
		return errors.New("--catalog-password-file needs --catalog-user")
	}
	return nil
}

const passwordFileBytes = 1 << 10

// ReadPassword returns the first line of a password file, which may be empty.
func ReadPassword(file io.Reader) (string, error) {
	// Editors and shells of Windows begin a file with a byte order mark, and may write UTF-16.
	text, err := io.ReadAll(transform.NewReader(io.LimitReader(file, passwordFileBytes),
		unicode.BOMOverride(transform.Nop)))
	line, _, _ := strings.Cut(strings.ReplaceAll(string(text), "\r", "\n"), "\n")
	return line, err
}
