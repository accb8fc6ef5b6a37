package kubus

import (
	"time"

	"kubus.local/kubus/api"
	"kubus.local/kubus/internal/wire"
)

// EventType is what an Event reports.
type EventType string

// The changes of objects, and the three types that a feed adds.
const (
	Added    EventType = "Added"
	Modified EventType = "Modified"
	Deleted  EventType = "Deleted"
	// Listed is an object that exists at the feed's start or after a Reset. Its revision is the object's resourceVersion.
	Listed EventType = "Listed"
	// Reset reports that the events after its revision are lost: the history was compacted, or the cluster was restored.
	// Drop all objects that the program keeps.
	Reset EventType = "Reset"
	// Synced follows the last Listed event, if FollowOptions.Synced is set. Its revision is that of the list.
	Synced EventType = "Synced"
)

// Event is a step of a feed.
type Event struct {
	Type     EventType
	Revision uint64
	Time     time.Time
	// Actor sent the write; User is the person on whose behalf, if any.
	Actor, User                           string
	Group, Resource, Namespace, Name, UID string
	// Changed has paths such as "spec.replicas".
	Changed []string
	// Causes are the revisions that led to the write.
	Causes []uint64
	// Object is the state after the change, or the last one for Deleted. Changes of Secrets have only metadata.
	// It is nil in changes of built-in kinds that package api lacks, and if the history no longer has it.
	Object api.Object
}

// Ref returns the name of the event's object.
func (e *Event) Ref() Ref { return Ref{e.Resource + "." + e.Group, e.Namespace, e.Name} }

var eventTypes = map[wire.EventType]EventType{wire.EventTypeAdded: Added, wire.EventTypeModified: Modified, wire.EventTypeDeleted: Deleted}

// eventOf returns nil for notices and unknown types.
func eventOf(e *wire.Event) (event *Event, err error) {
	if eventTypes[e.Type] == "" {
		return nil, nil
	}
	event = &Event{
		Type: eventTypes[e.Type], Revision: e.Revision, Time: time.Unix(0, e.Time), Actor: e.Actor, User: e.User,
		Group: e.Group, Resource: e.Resource, Namespace: e.Namespace, Name: e.Name, UID: e.UID, Changed: e.Changed,
	}
	if e.Cause != nil {
		event.Causes = e.Cause.Revisions
	}
	data := e.Object
	if len(data) == 0 {
		data = e.Metadata
	}
	event.Object, err = decode(api.Find(event.Ref().Kind), data)
	return event, err
}

func listed(kind api.Kind, object api.Object) *Event {
	meta := object.Meta()
	return &Event{
		Type: Listed, Revision: meta.ResourceVersion, Group: kind.Group, Resource: kind.Resource,
		Namespace: meta.Namespace, Name: meta.Name, UID: meta.UID, Object: object,
	}
}
