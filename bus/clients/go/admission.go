package kubus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/flat"
	"kubus.local/kubus/internal/wire"
)

const maxAdmissions = 64

// AdmissionRequest is a write that waits for a decision.
type AdmissionRequest struct {
	// Operation is "CREATE", "UPDATE" or "DELETE".
	Operation                                     string
	Group, Resource, Namespace, Name, Subresource string
	Actor, User                                   string
	Groups                                        []string
	DryRun                                        bool
	// Object is nil for deletes, OldObject for creates, and both for kinds that package api lacks. Secrets have only metadata.
	Object, OldObject api.Object
}

// AdmissionResponse is the decision. The zero value refuses.
type AdmissionResponse struct {
	Allowed bool
	// Message is the reason of a refusal, for the user.
	Message  string
	Patch    []PatchOperation
	Warnings []string
}

// AdmissionHandler decides about a write. An error or a panic refuses the write with its message.
type AdmissionHandler func(context.Context, *AdmissionRequest) (AdmissionResponse, error)

// Admit answers the requests of the AdmissionSubscriber with that name until ctx ends. It returns as soon as it receives them.
// Up to 64 handlers run at a time. Programs that use the same name all get each request; the first answer counts.
func (c *Cluster) Admit(ctx context.Context, name string, handler AdmissionHandler) error {
	ctx, cancel := c.bind(ctx)
	subject := c.prefix + ".admission." + token(name)
	running := make(chan struct{}, maxAdmissions)
	// No queue group: after a machine's failure, its members would get their share of the requests for seconds.
	subscription, err := c.conn.Subscribe(subject, func(message *nats.Msg) {
		var request wire.AdmissionRequest
		if flat.Unmarshal(message.Data, &request) != nil {
			return
		}
		running <- struct{}{}
		go func() {
			defer func() { <-running }()
			response, err := decide(ctx, &request, handler)
			if err != nil {
				response = wire.AdmissionResponse{Message: err.Error()}
			}
			response.ID = request.ID
			_ = message.Respond(flat.Marshal(&response)) // without an answer, the subscriber's failurePolicy applies
		}()
	})
	if err == nil {
		context.AfterFunc(ctx, func() { _ = subscription.Unsubscribe() })
		err = c.conn.Flush()
	}
	if denies(c.conn.LastError(), subject) {
		err = errorf("Forbidden", "the user lacks the right admission:%s", name)
	}
	if err != nil {
		cancel()
	}
	return err
}

func decide(ctx context.Context, r *wire.AdmissionRequest, handler AdmissionHandler) (out wire.AdmissionResponse, err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("%v", failure)
		}
	}()
	kind := api.Find(r.Resource + "." + r.Group)
	object, objectErr := decode(kind, r.Object)
	old, oldErr := decode(kind, r.OldObject)
	if err := errors.Join(objectErr, oldErr); err != nil {
		return out, err
	}
	response, err := handler(ctx, &AdmissionRequest{
		Operation: r.Operation, Group: r.Group, Resource: r.Resource, Namespace: r.Namespace, Name: r.Name, Subresource: r.Subresource,
		Actor: r.Actor, User: r.User, Groups: r.Groups, DryRun: r.DryRun, Object: object, OldObject: old,
	})
	out = wire.AdmissionResponse{Allowed: response.Allowed, Message: response.Message, Warnings: response.Warnings}
	if err == nil && len(response.Patch) > 0 {
		out.Patch, err = json.Marshal(response.Patch)
	}
	return out, err
}
