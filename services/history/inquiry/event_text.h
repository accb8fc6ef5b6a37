// Formats events of the history as lines and as JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "bus/kit/feed.h"

namespace kubus::inquiry {

// "42  2026-11-23T05:00:00Z  modified  pods/default/web  by scheduler  spec.nodeName,
// status.conditions"
std::string event_line(const kit::EventView& event, bool with_cause = true);
// "modified deployments.apps/default/web by admin for kubus-admin  spec.replicas"
std::string short_line(const kit::EventView& event);
// "pods/default/web" and "admin for kubus-admin".
std::string target_of(const kit::EventView& event);
std::string actor_of(const kit::EventView& event);
// Returns what triggered the change if it was neither an event nor a user: "the runtime", "a
// timer".
std::string trigger_of(const kit::EventView& event);
// The event's time in UTC, to the microsecond.
std::string time_text(const kit::EventView& event);
// Revision, time, type, actor, user, cause, kind, namespace, name, changed, object.
boost::json::object event_json(const kit::EventView& event, bool with_object);

}  // namespace kubus::inquiry
