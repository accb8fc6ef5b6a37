// The verbs of requests to the store: one row for each wire::Verb, for everybody who sends, checks,
// executes or records them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "schemas/bus/envelope_generated.h"

namespace kubus::wire {

// What a caller must be allowed to do.
enum class Permission : uint8_t {
  kRead,        // objects as they are now
  kFollow,      // events and heads of a lane
  kHistory,     // past versions and what caused them
  kWrite,       // changes of objects
  kConnect,     // byte streams
  kArchive,     // records of every kind, as they are kept
  kAdminister,  // purges, audits and keys
};

// What an operation names.
enum class Target : uint8_t { kObject, kCollection, kLane };

struct VerbInfo {
  Verb verb;
  std::string_view name;  // in subjects, messages and the audit
  Permission permission;
  Target target;
  std::string_view listed_as;  // the verb of the kind (schema attribute `verbs`) that allows it
};

inline constexpr std::array kVerbs = {
    VerbInfo{Verb::Get, "get", Permission::kRead, Target::kObject, "get"},
    VerbInfo{Verb::List, "list", Permission::kRead, Target::kCollection, "list"},
    VerbInfo{Verb::Create, "create", Permission::kWrite, Target::kCollection, "create"},
    VerbInfo{Verb::Update, "update", Permission::kWrite, Target::kObject, "update"},
    VerbInfo{Verb::Patch, "patch", Permission::kWrite, Target::kObject, "patch"},
    VerbInfo{Verb::Apply, "apply", Permission::kWrite, Target::kObject, "patch"},
    VerbInfo{Verb::Delete, "delete", Permission::kWrite, Target::kObject, "delete"},
    VerbInfo{Verb::DeleteCollection, "deletecollection", Permission::kWrite, Target::kCollection,
             "deletecollection"},
    VerbInfo{Verb::EventsAfter, "events-after", Permission::kFollow, Target::kLane, "watch"},
    VerbInfo{Verb::History, "history", Permission::kHistory, Target::kObject, "get"},
    VerbInfo{Verb::Heads, "heads", Permission::kFollow, Target::kLane, "watch"},
    VerbInfo{Verb::Connect, "connect", Permission::kConnect, Target::kObject, "get"},
    VerbInfo{Verb::Archive, "archive", Permission::kArchive, Target::kLane, "archive"},
    VerbInfo{Verb::Trace, "trace", Permission::kHistory, Target::kLane, "trace"},
    VerbInfo{Verb::Purge, "purge", Permission::kAdminister, Target::kObject, "get"},
    VerbInfo{Verb::Audit, "audit", Permission::kAdminister, Target::kLane, "get"},
    VerbInfo{Verb::Rekey, "rekey", Permission::kAdminister, Target::kCollection, "get"},
};

static_assert([] {
  for (size_t i = 0; i < kVerbs.size(); ++i) {
    if (static_cast<size_t>(kVerbs[i].verb) != i) return false;
  }
  return kVerbs.size() == static_cast<size_t>(Verb::MAX) + 1;
}());

// Precondition: `verb` is at most Verb::MAX. Input from outside is checked when it arrives.
constexpr const VerbInfo& info(Verb verb) {
  return kVerbs[static_cast<size_t>(verb)];
}

// For verbs that others sent, perhaps by a newer program.
constexpr std::string_view name_of(Verb verb) {
  return verb <= Verb::MAX ? info(verb).name : "unknown";
}

constexpr bool is_write(Verb verb) {
  return info(verb).permission == Permission::kWrite;
}

// nullptr if there is no verb of that name.
constexpr const VerbInfo* verb_named(std::string_view name) {
  for (const VerbInfo& v : kVerbs) {
    if (v.name == name) return &v;
  }
  return nullptr;
}

// Whether a subresource of Pods or Services is a byte stream, which is connected to.
constexpr bool is_stream(std::string_view subresource) {
  return subresource == "log" || subresource == "exec" || subresource == "attach" ||
         subresource == "portforward" || subresource == "proxy";
}

// A connect to subresource proxy names its target as [SCHEME:]NAME[:PORT], and has the method of
// its HTTP request as the only word of `command`; the kubelet gets the Pod's address there. Returns
// the verb that the method needs the permission for; nullopt if the method isn't served.
constexpr std::optional<Verb> proxy_verb(std::string_view method) {
  if (method == "GET" || method == "HEAD" || method == "OPTIONS") return Verb::Get;
  if (method == "POST") return Verb::Create;
  if (method == "PUT") return Verb::Update;
  if (method == "PATCH") return Verb::Patch;
  if (method == "DELETE") return Verb::Delete;
  return std::nullopt;
}

}  // namespace kubus::wire
