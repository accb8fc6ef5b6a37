package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	maxLine       = 4 << 20
	versionPrefix = `"resourceVersion":"`
)

// A watcher continues from its last event if the server ends the watch, as an informer does.
// Kubernetes ends watches that fall behind.
type watcher struct {
	client      *client
	path, query string
	version     []byte
	onEvent     func(event []byte) (last bool, err error)
}

// watch passes each later event of a collection to onEvent until that reports the last one. The
// channel then receives nil, or else the reason why the watch ended before.
func (c *client) watch(path, query string, onEvent func([]byte) (bool, error)) (<-chan error, error) {
	var list bytes.Buffer
	if err := c.call(get(path+"?limit=1"), &list); err != nil {
		return nil, err
	}
	version, found := stringAfter(list.Bytes(), versionPrefix)
	if !found {
		return nil, fmt.Errorf("the list of %s has no resourceVersion", path)
	}
	w := &watcher{c, path, query, version, onEvent}
	events, err := w.open()
	if err != nil {
		return nil, err
	}
	done := make(chan error, 1)
	go func() { done <- w.follow(events) }()
	return done, nil
}

func (w *watcher) open() (io.ReadCloser, error) {
	response, err := w.client.http.Get(fmt.Sprintf("%s%s?watch=1&resourceVersion=%s&timeoutSeconds=%.0f%s",
		w.client.server, w.path, w.version, timeout.Seconds(), w.query))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("watch of %s: %s", w.path, response.Status), response.Body.Close())
	}
	return response.Body, nil
}

func (w *watcher) follow(events io.ReadCloser) error {
	for deadline := time.Now().Add(timeout); ; {
		last, err := w.read(events)
		if err = errors.Join(err, events.Close()); last || err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the watch of %s didn't get its last event within %s", w.path, timeout)
		}
		if events, err = w.open(); err != nil {
			return err
		}
	}
}

func (w *watcher) read(events io.Reader) (last bool, err error) {
	lines := bufio.NewScanner(events)
	lines.Buffer(make([]byte, 64<<10), maxLine)
	for lines.Scan() {
		version, found := stringAfter(lines.Bytes(), versionPrefix)
		if !found { // an event of type ERROR
			return false, fmt.Errorf("watch of %s: %.300s", w.path, lines.Bytes())
		}
		w.version = append(w.version[:0], version...)
		if last, err := w.onEvent(lines.Bytes()); last || err != nil {
			return last, err
		}
	}
	return false, lines.Err()
}
