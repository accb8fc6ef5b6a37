#include "services/controllers/guards/succession.h"

#include <algorithm>
#include <numeric>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/values.h"
#include "services/history/inquiry/people.h"

namespace kubus::controllers::guard {
namespace {

namespace json = boost::json;

json::object status_in(const Object& guard) {
  json::value status = codec::part_to_value(guard.kind(), guard.bytes(), "status");
  return status.is_object() ? std::move(status.get_object()) : json::object();
}

uint64_t revision_in(const json::object& status, const char* field) {
  return static_cast<uint64_t>(number_in(status, field));
}

verdict::PastState state_before(const Object& guard, const json::object& status) {
  return {Revision(revision_in(status, "firstRevision") - 1),
          guard.meta().creation_timestamp().value_or(0)};
}

void keep_earliest(const ObjectKey& key, verdict::PastState state,
                   std::map<ObjectKey, verdict::PastState>* states) {
  verdict::PastState& kept = states->try_emplace(key, state).first->second;
  if (state.revision < kept.revision) kept = state;
}

// Labels, a restart or other replicas don't make a release.
bool is_release(const kit::EventView& change) {
  auto is_minor = [](const std::string& path) {
    return path.starts_with("metadata.") || path.starts_with("spec.template.metadata") ||
           path == "spec.replicas";
  };
  return change->type() != wire::EventType::Modified ||
         !std::ranges::all_of(strings_of(change->changed()), is_minor);
}

// Returns what a command changes or restarts.
std::set<ObjectKey> reach_of(const inquiry::Events& command, const verdict::WatchList& watched) {
  std::set<ObjectKey> out;
  for (const kit::EventView& change : command) {
    if (is_release(change)) out.insert(verdict::key_of_change(change));
  }
  for (const auto& [key, one] : watched) {
    if (!one.configuration.empty()) out.insert(key);
  }
  return out;
}

Result<std::set<ObjectKey>> reach_of_guard(inquiry::Source& cluster, const json::object& status) {
  std::set<std::string> unlisted;
  auto command = command_of(cluster, status);
  auto watched = command ? verdict::find_watched(cluster, *command, &unlisted) : command.error();
  if (!watched && watched.error().code != Code::kExpired) return watched.error();
  return watched ? reach_of(*command, *watched) : std::set<ObjectKey>();
}

// A claim that a command has created stays, but is no part of a release once nothing else does.
bool is_reverted(const json::object& status) {
  auto is_claim = [](const json::value& left) {
    return text_in(left, "note") == kHoldsData &&
           text_in(left, "name").starts_with("persistentvolumeclaim/");
  };
  return text_in(status, "state") == guards::kReverted &&
         (!text_in(status, "message").starts_with(guards::kRevertedInPart) ||
          std::ranges::all_of(array_in(status, "left"), is_claim));
}

}  // namespace

Result<inquiry::Events> command_of(inquiry::Source& source, const json::object& status) {
  constexpr uint64_t kPerRead = 100;  // always fit into a page
  inquiry::Events out;
  uint64_t last = revision_in(status, "lastRevision");
  for (uint64_t at = revision_in(status, "firstRevision"); at <= last; at += kPerRead) {
    std::vector<uint64_t> revisions(std::min(kPerRead, last - at + 1));
    std::iota(revisions.begin(), revisions.end(), at);
    auto events = inquiry::trace(source, revisions, {});
    if (!events) return events;
    std::ranges::copy_if(*events, std::back_inserter(out),
                         [](const kit::EventView& e) { return text_of(e->actor()) != "store"; });
  }
  if (out.empty()) return Error(Code::kExpired, "the changes were compacted");
  if (std::ranges::count(out, nullptr, &kit::EventView::kind) > 0)
    return Error(Code::kUnavailable, "a kind of the changes isn't known yet");
  return out;
}

std::string takeover_message(const std::string& later) {
  return (later.empty() ? "a later Guard" : "guard/" + later) +
         " has taken over, and it waits for the result";
}

bool follows_bad_release(const std::vector<Object>& guards, const ObjectKey& own) {
  return std::ranges::any_of(guards, [&](const Object& guard) {
    return guard.ns() == own.ns && guard.field("status.message") == takeover_message(own.name) &&
           status_in(guard).contains("problem");
  });
}

std::map<ObjectKey, verdict::PastState> undecided(const std::vector<Object>& guards,
                                                  const ObjectKey& own,
                                                  const verdict::WatchList& watched) {
  std::map<ObjectKey, verdict::PastState> out;
  // A Guard waits for one other, so only a circle through `own` could name one twice.
  std::vector<std::string> awaited{own.name};
  while (!awaited.empty()) {
    const std::string message = takeover_message(awaited.back());
    awaited.pop_back();
    for (const Object& guard : guards) {
      if (guard.ns() != own.ns || guard.name() == own.name ||
          guard.field("status.message") != message)
        continue;
      awaited.emplace_back(guard.name());
      const json::object status = status_in(guard);
      std::set<std::string> names;
      for (const json::value& one : array_in(status, "watched"))
        names.insert(string_in(one, "name"));
      for (const auto& [key, one] : watched) {
        if (key.ns == own.ns && names.contains(inquiry::typed_name(*key.kind, key.name)))
          keep_earliest(key, state_before(guard, status), &out);
      }
    }
  }
  return out;
}

Result<Succession> Successors::find(inquiry::Source& cluster, const std::vector<Object>& guards,
                                    const ObjectKey& own, const json::object& status,
                                    const inquiry::Events& command,
                                    const verdict::WatchList& watched) {
  std::set<std::string> present;
  for (const Object& guard : guards) {
    std::string uid(guard.uid());
    present.insert(uid);
    if (found_.contains(uid)) found_[uid] = guard;
    if (examined_.contains(uid)) continue;
    json::object other = status_in(guard);
    auto same = [&](const char* field) {
      return value_in(object_in(other, "writer"), field) ==
             value_in(object_in(status, "writer"), field);
    };
    bool later = same("name") && same("actor") && other.contains("watchUntil") &&
                 revision_in(other, "firstRevision") > revision_in(status, "lastRevision");
    auto reach = later ? reach_of_guard(cluster, other) : std::set<ObjectKey>();
    if (!reach) return reach.error();
    examined_.insert(uid);
    auto is_own = [&](const ObjectKey& key) {
      auto one = watched.find(key);
      return std::ranges::count(command, key, verdict::key_of_change) > 0 ||
             (one != watched.end() && !one->second.configuration.empty());
    };
    if (std::ranges::none_of(*reach, is_own)) continue;
    found_[uid] = guard;
    for (const ObjectKey& key : *reach) keep_earliest(key, state_before(guard, other), &taken_);
  }
  Succession out{.taken = taken_};
  for (const auto& [key, before] : taken_) out.reach.insert(key);
  for (const auto& [uid, guard] : found_) {
    json::object other = status_in(guard);
    std::string_view state = text_in(other, "state");
    if (!guards::has_ended(state) && present.contains(uid)) {
      out.running = guard.ns() == own.ns ? guard.name() : "";
    } else if (is_reverted(other)) {
      out.reverted[guard.key()] = {revision_in(other, "firstRevision"),
                                   revision_in(other, "lastRevision")};
    } else {
      out.stays = true;
    }
    out.ended_at = std::max({out.ended_at, guard.meta().creation_timestamp().value_or(0),
                             parse_time_text(text_in(other, "endTime")).value_or(0)});
  }
  return out;
}

}  // namespace kubus::controllers::guard
