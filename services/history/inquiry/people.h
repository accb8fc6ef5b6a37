// Who made a change, and names and times in the form that people read and type. Pure. Every
// returned text is printable.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "bus/kit/feed.h"

namespace kubus::inquiry {

enum class Author : uint8_t {
  kPerson,   // the CLI on a machine of the cluster, or an API user whose name isn't "system:…"
  kProgram,  // a service account or a bus user: an operator, a deployment pipeline
  kSystem,   // a component, an agent of a node, or another "system:" user
};
// `actor` and `user` are those of an event or a refusal.
Author author_of(std::string_view actor, std::string_view user);
Author author_of(const kit::EventView& event);
// Programs don't count: an operator's write must not become "the last change" of a person. Use
// author_of() != kSystem to find every change that came from outside the cluster.
bool by_person(const kit::EventView& event);
// Whether a person or a program decided on the change. What programs only report doesn't count:
// status, Leases, Event objects and endpoints.
bool is_authored(const kit::EventView& event);

enum class GitOpsTool : uint8_t { kNone, kArgoCd, kFluxKustomize, kFluxHelm };
// Returns the tool that sent the request. The marks on an object don't count: people change such
// objects too.
GitOpsTool gitops_tool_of(const kit::EventView& event);
// Returns "Argo CD" or "Flux".
std::string_view tool_name(GitOpsTool tool);

// Returns "bob", "admin", "scheduler", "kubelet:n1", "serviceaccount:shop:deployer" or
// "user:shipper": the user if there is one, otherwise the actor. Sentences need bus::shown_name()
// of it.
std::string author_name(std::string_view actor, std::string_view user);
std::string author_name(const kit::EventView& event);
// Whether `name` is that name, or the user's full name.
bool has_author(const kit::EventView& event, std::string_view name);

// Returns "deployment/shop", which the CLI and kubectl accept. The namespace isn't part of it.
std::string typed_name(const schema::KindInfo& kind, std::string_view name);
std::string typed_name(const kit::EventView& event);
// Appends " -n shop" if the object has a namespace other than `current_namespace`.
std::string typed_name(const kit::EventView& event, std::string_view current_namespace);

// Returns "05:38:44" on the day of `now_ns`, and "2026-12-24 05:38:44" on other days, in the time
// zone of the process. Times are Unix nanoseconds.
std::string short_time(int64_t time_ns, int64_t now_ns);
// Returns "just now", "40 seconds ago", "2 minutes ago", "3 hours ago" or "5 days ago".
std::string time_ago(int64_t time_ns, int64_t now_ns);

// Changes that a cluster makes all the time. No change by a person is routine.
enum class Routine : uint8_t {
  kNone,
  kLeaseRenewal,  // not a change of the holder
  kStatus,        // only the status changed
  kEventObject,   // an object of the kind Event was written or expired
};
Routine routine_of(const kit::EventView& event);
bool is_routine(const kit::EventView& event);

}  // namespace kubus::inquiry
