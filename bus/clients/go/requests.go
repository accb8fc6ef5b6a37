package kubus

import (
	"cmp"
	"context"
	"iter"

	"github.com/nats-io/nats.go"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

// RequestFigures has the Rows of the requests for one route (Namespace, Resource, Name) that ended on one Node, in the Seconds
// after the Unix time Start.
type RequestFigures = wire.RequestFigures

// RequestRow has the requests of one Rule that one Pod has answered, or that reached no Pod. Statuses has five counts, for 1xx to
// 5xx. Latencies has counts by LatencyBoundsMs, without the zeros at the end.
type RequestRow = wire.RequestRow

// LatencyBoundsMs has the upper bounds of RequestRow.Latencies. One more count follows, for slower requests.
var LatencyBoundsMs = [...]int{1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000, 30000, 60000}

// Requests yields the figures of the routes of a namespace, or with "" of all, from now on. Figures are lost while the connection
// is down or 1,000 are unread. An error is the last item: "Forbidden", or why ctx or the connection has ended.
func (c *Cluster) Requests(ctx context.Context, namespace string) iter.Seq2[*RequestFigures, error] {
	return figuresOf[RequestFigures](ctx, c, "requests", namespace)
}

// CallFigures has the Rows of the calls that the Pods of one Namespace have made on one Node, in the Seconds after the Unix time Start.
type CallFigures = wire.CallFigures

// CallRow has the calls of one Pod to one destination. schemas/bus/calls.fbs describes its fields.
type CallRow = wire.CallRow

// The values of CallRow.PeerType and CallRow.Protocol.
const (
	CallPeerAddress = wire.CallPeerAddress
	CallPeerService = wire.CallPeerService
	CallPeerDNS     = wire.CallPeerDNS
	CallPeerOthers  = wire.CallPeerOthers

	CallProtocolUnknown  = wire.CallProtocolUnknown
	CallProtocolHTTP1    = wire.CallProtocolHTTP1
	CallProtocolHTTP2    = wire.CallProtocolHTTP2
	CallProtocolTLS      = wire.CallProtocolTLS
	CallProtocolPostgres = wire.CallProtocolPostgres
	CallProtocolMysql    = wire.CallProtocolMysql
	CallProtocolRedis    = wire.CallProtocolRedis
)

// Calls yields the figures of the calls that Pods make, in the same way as Requests.
func (c *Cluster) Calls(ctx context.Context, namespace string) iter.Seq2[*CallFigures, error] {
	return figuresOf[CallFigures](ctx, c, "calls", namespace)
}

// figuresOf follows a topic, which is the name of both the subject and the right.
func figuresOf[T any](ctx context.Context, c *Cluster, topic, namespace string) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		ctx, cancel := c.bind(ctx)
		defer cancel()
		if err := receiveFigures(ctx, c, topic, namespace, yield); err != nil {
			yield(nil, cmp.Or(context.Cause(ctx), err))
		}
	}
}

// receiveFigures returns nil if the reader has left its loop.
func receiveFigures[T any](ctx context.Context, c *Cluster, topic, namespace string, yield func(*T, error) bool) error {
	subject := c.prefix + "." + topic + ".>"
	if namespace != "" {
		subject = c.prefix + "." + topic + "." + token(namespace) + ".>"
	}
	// The bus can also refuse the subject later, when the right is removed.
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer c.watchErrors(func(err error) {
		if denies(err, subject) {
			end(errorf("Forbidden", "the user lacks the right %s:%s", topic, cmp.Or(namespace, "*")))
		}
	})()
	messages := make(chan *nats.Msg, maxQueued)
	subscription, err := c.conn.ChanSubscribe(subject, messages)
	if err != nil {
		return err
	}
	defer func() { _ = subscription.Unsubscribe() }()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case message := <-messages:
			var figures T
			if flat.Unmarshal(message.Data, &figures) == nil && !yield(&figures, nil) {
				return nil
			}
		}
	}
}
