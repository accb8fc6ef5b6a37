package kubus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/nats-io/nats.go"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

const (
	callTimeout   = 30 * time.Second
	repeatAfter   = 2 * time.Second
	writeDeadline = 5 * time.Second
	// The store remembers the ids of requests for ten minutes. A later repetition could run twice.
	maxWriteTime = 9 * time.Minute
)

var verbs = map[wire.Verb]struct {
	name   string
	writes bool
}{
	wire.VerbGet: {"get", false}, wire.VerbList: {"list", false}, wire.VerbEventsAfter: {"events-after", false},
	wire.VerbCreate: {"create", true}, wire.VerbPatch: {"patch", true}, wire.VerbApply: {"apply", true}, wire.VerbDelete: {"delete", true},
}

type pendingCall struct {
	subject string
	replies chan wire.Reply
}

func (p *pendingCall) answer(reply wire.Reply) {
	select {
	case p.replies <- reply:
	default:
	}
}

func (p *pendingCall) deny() {
	message := "the user's rights don't allow requests to " + p.subject + "; see `kubus user create --may`"
	p.answer(wire.Reply{Failure: &wire.Failure{Reason: "Forbidden", Message: message}})
}

func newID() string { return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) }

func (c *Cluster) onReplies(message *nats.Msg) {
	var replies wire.Replies
	if flat.Unmarshal(message.Data, &replies) != nil {
		return // the request is repeated
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, reply := range replies.Replies {
		if call := c.calls[reply.ID]; call != nil {
			call.answer(reply)
		}
	}
}

// call is request with a limit of time.
func (c *Cluster) call(ctx context.Context, op wire.Operation, cause *wire.Cause) (*wire.Outcome, error) {
	limit := callTimeout
	if _, ok := ctx.Deadline(); ok {
		limit = maxWriteTime
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errorf("Timeout", "no answer from the cluster in %v; the outcome is unknown", limit))
	defer cancel()
	return c.request(ctx, op, cause)
}

// request repeats an operation with one id until it has a final answer, so a write runs once.
func (c *Cluster) request(ctx context.Context, op wire.Operation, cause *wire.Cause) (*wire.Outcome, error) {
	ctx, cancel := c.bind(ctx)
	defer cancel()
	request := wire.Request{ID: newID(), Cause: cause, Operations: []wire.Operation{op}}
	call := &pendingCall{
		subject: c.prefix + ".api." + c.actor + "." + verbs[op.Verb].name + "." + token(op.Group) + "." + token(op.Resource),
		replies: make(chan wire.Reply, 1),
	}
	c.mutex.Lock()
	c.calls[request.ID] = call
	c.mutex.Unlock()
	defer func() {
		c.mutex.Lock()
		delete(c.calls, request.ID)
		c.mutex.Unlock()
	}()
	for backoff := 50 * time.Millisecond; ctx.Err() == nil; backoff = min(2*backoff, repeatAfter) {
		if verbs[op.Verb].writes {
			request.DeadlineMs = time.Now().Add(writeDeadline).UnixMilli() + c.clockOffset.Load()
		}
		interrupted := c.interrupted()
		// Other errors mean that there is no connection: the request is repeated like a lost one.
		if err := c.conn.PublishRequest(call.subject, c.replyTo, flat.Marshal(&request)); errors.Is(err, nats.ErrMaxPayload) {
			return nil, errorf("RequestEntityTooLarge", "the request exceeds the %d bytes of a message", c.conn.MaxPayload())
		}
		select {
		case reply := <-call.replies:
			outcome, err := outcomeOf(reply)
			if reply.TimeMs != 0 {
				c.clockOffset.Store(reply.TimeMs - time.Now().UnixMilli())
			} else if reason := Reason(err); reason != "ServiceUnavailable" && reason != "TooManyRequests" && reason != "Timeout" {
				return outcome, err
			}
			_ = sleep(ctx, backoff+rand.N(backoff))
		case <-interrupted:
		case <-time.After(repeatAfter):
		case <-ctx.Done():
		}
	}
	return nil, context.Cause(ctx)
}

func outcomeOf(reply wire.Reply) (*wire.Outcome, error) {
	failure := reply.Failure
	if failure == nil {
		if len(reply.Outcomes) == 0 {
			return nil, errorf("InternalError", "the answer has no outcome")
		}
		if failure = reply.Outcomes[0].Failure; failure == nil {
			return &reply.Outcomes[0], nil
		}
	}
	return nil, &Error{failure.Reason, failure.Message}
}
