// Package kubus connects a program to a Kubus cluster: it follows changes without gaps, reads and writes objects, and
// answers admission requests.
package kubus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/wire"
)

const (
	connectTimeout = 10 * time.Second
	reconnectWait  = 250 * time.Millisecond
	// A bus server that has just started may lack the users for a moment.
	refusalGrace = 5 * time.Second
)

// Cluster is a connection that survives restarts and moves between the cluster's servers. It is safe for concurrent use.
type Cluster struct {
	conn                   *nats.Conn
	prefix, actor, replyTo string
	replay                 bool            // feeds end with the replay, and keep no position
	life                   context.Context // ends with the reason for which the connection is unusable
	end                    context.CancelCauseFunc
	clockOffset            atomic.Int64 // the store's clock minus this machine's, in ms

	mutex        sync.Mutex
	calls        map[string]*pendingCall // by request id
	watchers     map[*func(error)]bool
	interruption chan struct{}
	refusedSince time.Time
}

// ConnectOption is an option of Connect.
type ConnectOption struct{ replay string }

// Replay connects to the `kubus replay --republish` of that name; "" to the cluster itself. Feeds end with the replay, and ignore
// their Position.
func Replay(name string) ConnectOption { return ConnectOption{replay: name} }

// Connect reads a credentials file and connects to one of its servers. It gives up after ten seconds, or when ctx ends.
func Connect(ctx context.Context, credentialsFile string, options ...ConnectOption) (*Cluster, error) {
	// `kubus replay --run` sets the variable, so a program needs no change to be tested.
	played := os.Getenv("KUBUS_REPLAY_CREDENTIALS")
	credentials, err := readCredentials(cmp.Or(played, credentialsFile))
	if err != nil {
		return nil, err
	}
	replay := played != ""
	for _, option := range options {
		if option.replay != "" && played == "" {
			credentials.Cluster, replay = "replay."+option.replay, true
		}
	}
	c := &Cluster{
		replay:       replay,
		prefix:       credentials.prefix(),
		actor:        actorToken(credentials.Actor),
		calls:        map[string]*pendingCall{},
		watchers:     map[*func(error)]bool{},
		interruption: make(chan struct{}),
	}
	c.replyTo = c.prefix + ".reply." + c.actor + "." + newID()
	c.life, c.end = context.WithCancelCause(context.Background())
	if c.conn, err = c.dial(ctx, credentials); err != nil {
		return nil, err
	}
	_, err = c.conn.Subscribe(c.replyTo, c.onReplies)
	if err == nil {
		_, err = c.conn.Subscribe(c.prefix+".leader", func(*nats.Msg) { c.interrupt() })
	}
	if err == nil && replay {
		err = c.findReplay(ctx, strings.TrimPrefix(credentials.Cluster, "replay."))
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// findReplay keeps feeds from waiting for a misspelt replay for ever. Every user may list the custom kinds.
func (c *Cluster) findReplay(ctx context.Context, name string) error {
	missing := errorf("NotFound", "no replay called %s answers; start it with `kubus replay --republish`", name)
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, missing)
	defer cancel()
	_, err := c.request(ctx, operation(wire.VerbList, api.Find("customkinds"), Ref{}), nil)
	return err
}

// Close ends the connection, and with it all calls, feeds and admission handlers.
func (c *Cluster) Close() {
	c.end(ErrClosed)
	c.conn.Close()
}

func (c *Cluster) dial(ctx context.Context, credentials *credentials) (*nats.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	servers := strings.Join(credentials.servers(), ",")
	for {
		conn, err := nats.Connect(servers, credentials.authenticate, nats.Name(credentials.Actor),
			nats.MaxReconnects(-1), nats.ReconnectWait(reconnectWait), nats.ReconnectJitter(reconnectWait, reconnectWait),
			nats.ReconnectBufSize(-1), nats.IgnoreAuthErrorAbort(), nats.PingInterval(2*time.Second), nats.MaxPingsOutstanding(2),
			nats.ReconnectHandler(c.onReconnect), nats.ErrorHandler(c.onError), nats.ClosedHandler(c.onClosed))
		switch {
		case err == nil:
			return conn, nil
		case errors.Is(err, nats.ErrAuthorization):
			return nil, errorf("Unauthorized", "%s refuses the credentials of %s: was the user deleted?", servers, credentials.Actor)
		case !unreachable(err) || sleep(ctx, reconnectWait) != nil:
			return nil, fmt.Errorf("can't connect to %s: %w", servers, err)
		}
	}
}

func unreachable(err error) bool {
	var network interface{ Timeout() bool }
	return errors.Is(err, nats.ErrNoServers) || errors.Is(err, io.EOF) || errors.As(err, &network)
}

func (c *Cluster) onReconnect(*nats.Conn) {
	c.mutex.Lock()
	c.refusedSince = time.Time{}
	c.mutex.Unlock()
	c.interrupt()
}

func (c *Cluster) onClosed(conn *nats.Conn) {
	c.end(fmt.Errorf("%w: %v", ErrClosed, conn.LastError()))
}

func (c *Cluster) onError(conn *nats.Conn, _ *nats.Subscription, err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrAuthRevoked) {
		if c.refusedSince.IsZero() {
			c.refusedSince = time.Now()
		} else if time.Since(c.refusedSince) > refusalGrace {
			c.end(errorf("Unauthorized", "the cluster no longer accepts the credentials: was the user deleted?"))
			go conn.Close()
		}
	}
	for _, call := range c.calls {
		if denies(err, call.subject) {
			call.deny()
		}
	}
	for watcher := range c.watchers {
		(*watcher)(err)
	}
}

// watchErrors passes the bus server's errors to watcher, which must not block, until stop is called.
func (c *Cluster) watchErrors(watcher func(error)) (stop func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.watchers[&watcher] = true
	return func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		delete(c.watchers, &watcher)
	}
}

// denies reports whether err is the bus server's refusal of a subject.
func denies(err error, subject string) bool {
	return err != nil && strings.Contains(err.Error(), "Violation") && strings.Contains(err.Error(), `"`+subject+`"`)
}

// interrupted returns a channel that is closed the next time that messages may have been lost.
func (c *Cluster) interrupted() <-chan struct{} {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.interruption
}

func (c *Cluster) interrupt() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	close(c.interruption)
	c.interruption = make(chan struct{})
}

// bind returns a context that also ends with the connection.
func (c *Cluster) bind(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if c.life.Err() != nil {
		cancel(context.Cause(c.life))
	}
	stop := context.AfterFunc(c.life, func() { cancel(context.Cause(c.life)) })
	return ctx, func() { stop(); cancel(nil) }
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
