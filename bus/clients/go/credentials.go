package kubus

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/nats-io/nats.go"
)

// credentials is the file that `kubus user create` writes.
type credentials struct {
	Cluster, Actor, User, Password string
	Servers, TLSServers            []string
	CACertificate                  string // PEM, for TLSServers
	CA, Cert, Key                  string // paths, for Servers
}

func readCredentials(path string) (*credentials, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var c credentials
	if err = json.Unmarshal(data, &c); err == nil && (c.Cluster == "" || c.Actor == "" || len(c.servers()) == 0) {
		err = errors.New("it needs cluster, actor and servers")
	}
	if err != nil {
		return nil, fmt.Errorf("%s isn't a credentials file of `kubus user create`: %w", path, err)
	}
	return &c, nil
}

func (c *credentials) servers() []string {
	if len(c.TLSServers) > 0 {
		return c.TLSServers
	}
	return c.Servers
}

// authenticate is a nats.Option.
func (c *credentials) authenticate(o *nats.Options) error {
	o.User, o.Password = c.User, c.Password
	if len(c.TLSServers) > 0 {
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(c.CACertificate)) {
			return errors.New("the credentials have tlsServers, but no valid caCertificate")
		}
		return nats.Secure(&tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12})(o)
	}
	if c.CA == "" {
		return nil
	}
	if err := nats.RootCAs(c.CA)(o); err != nil || c.Cert == "" {
		return err
	}
	return nats.ClientCert(c.Cert, c.Key)(o)
}

// prefix returns the beginning of all subjects of the cluster.
func (c *credentials) prefix() string {
	if name, ok := strings.CutPrefix(c.Cluster, "replay."); ok {
		return "kubus.replay." + token(name)
	}
	return "kubus." + token(c.Cluster)
}

// token encodes a token of a subject: "" is `_`, `.` is `/`, and characters that NATS forbids are %XX.
func token(text string) string {
	switch text {
	case "":
		return "_"
	case "_":
		return "%5F"
	}
	return strings.ReplaceAll(escape(text, func(c byte) bool { return c > ' ' && c < 0x7F && strings.IndexByte("*>%/", c) < 0 }), ".", "/")
}

func actorToken(text string) string {
	return escape(text, func(c byte) bool {
		return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || strings.IndexByte("-:@", c) >= 0
	})
}

func escape(text string, plain func(byte) bool) string {
	var out strings.Builder
	for _, c := range []byte(text) {
		if plain(c) {
			out.WriteByte(c)
		} else {
			fmt.Fprintf(&out, "%%%02X", c)
		}
	}
	return out.String()
}
