package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	maxRetries = 50
	retryPause = 100 * time.Millisecond
	timeout    = 5 * time.Minute // of a request or watch
)

// A client uses HTTP/2 if the server offers it, as client-go does. It is safe for concurrent use.
type client struct {
	server      string
	http        *http.Client
	httpVersion int
	others      []*client // of the other members of a replicated control plane
}

// The load must not reach a real cluster. Beside loopback, these are the namespaces of
// three_machines.py, in a range that is reserved for documentation.
var testHosts = []string{"127.0.0.1", "192.0.2.1", "192.0.2.2", "192.0.2.3"}

func connect(server, caFile, certFile, keyFile string) (*client, error) {
	if u, err := url.Parse(server); err != nil || u.Scheme != "https" || !slices.Contains(testHosts, u.Hostname()) {
		return nil, fmt.Errorf("-server %q: expected https://HOST:PORT with one of %v", server, testHosts)
	}
	cert, err := tls.LoadX509KeyPair(certFile, keyFile)
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("%s has no certificate", caFile)
	}
	c := &client{server: server, http: &http.Client{Transport: &http.Transport{
		ForceAttemptHTTP2:     true,
		MaxIdleConnsPerHost:   256,
		DisableCompression:    true,
		ResponseHeaderTimeout: timeout,
		TLSClientConfig:       &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: roots},
	}}}
	response, err := c.http.Get(server + "/version")
	if err != nil {
		return nil, err
	}
	c.httpVersion = response.ProtoMajor
	return c, response.Body.Close()
}

type request struct {
	method, path, contentType, body string
	accepted                        []int // statuses
}

func get(path string) request {
	return request{http.MethodGet, path, "", "", []int{http.StatusOK}}
}

func create(path, body string) request {
	return request{http.MethodPost, path, "application/json", body, []int{http.StatusCreated}}
}

func apply(path, body string) request {
	return request{http.MethodPatch, path + "?fieldManager=peer", "application/apply-patch+yaml", body,
		[]int{http.StatusOK, http.StatusCreated}}
}

// call replaces the content of answer by the response's body. It retries while the server is busy.
// Callers reuse the buffer, because the client shares the processors with the server.
func (c *client) call(r request, answer *bytes.Buffer) error {
	for try := 0; ; try++ {
		status, err := c.send(r, answer)
		switch {
		case err != nil:
			return err
		case slices.Contains(r.accepted, status):
			return nil
		case status != http.StatusTooManyRequests || try == maxRetries:
			return fmt.Errorf("%s %s: %d %.300s", r.method, r.path, status, answer.Bytes())
		}
		time.Sleep(retryPause)
	}
}

func (c *client) send(r request, answer *bytes.Buffer) (status int, err error) {
	message, err := http.NewRequest(r.method, c.server+r.path, strings.NewReader(r.body))
	if err != nil {
		return 0, err
	}
	if r.contentType != "" {
		message.Header.Set("Content-Type", r.contentType)
	}
	response, err := c.http.Do(message)
	if err != nil {
		return 0, err
	}
	answer.Reset()
	_, err = answer.ReadFrom(response.Body)
	return response.StatusCode, errors.Join(err, response.Body.Close())
}

// newNamespace creates a namespace that admits Pods, and returns its name.
func (c *client) newNamespace() (string, error) {
	name := fmt.Sprint("n", time.Now().UnixNano())
	var answer bytes.Buffer
	if err := c.call(create("/api/v1/namespaces", `{"metadata":{"name":"`+name+`"}}`), &answer); err != nil {
		return "", err
	}
	account := create("/api/v1/namespaces/"+name+"/serviceaccounts", `{"metadata":{"name":"default"}}`)
	account.accepted = append(account.accepted, http.StatusConflict) // a controller creates it too
	return name, c.call(account, &answer)
}
