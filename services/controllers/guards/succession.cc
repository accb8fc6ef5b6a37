#include "services/controllers/guards/succession.h"

#include <algorithm>
#include <span>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::controllers::guard {
namespace {

void keep_earliest(const ObjectKey& key, const Guard& guard,
                   std::map<ObjectKey, verdict::PastState>* states) {
  const verdict::PastState before{Revision(guard.first.value() - 1), guard.created};
  verdict::PastState& kept = states->try_emplace(key, before).first->second;
  if (before.revision < kept.revision) kept = before;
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

// Returns what a Guard's command changes or restarts.
Result<std::set<ObjectKey>> reach_of(inquiry::Source& cluster, const Guard& guard) {
  std::set<ObjectKey> out;
  auto command = command_of(cluster, guard);
  auto watched = command ? verdict::find_watched(cluster, *command, nullptr) : command.error();
  if (!watched && watched.error().code == Code::kExpired) return out;
  if (!watched) return watched.error();
  for (const kit::EventView& change : *command) {
    if (is_release(change)) out.insert(verdict::key_of_change(change));
  }
  for (const auto& [key, one] : *watched) {
    if (!one.configuration.empty()) out.insert(key);
  }
  return out;
}

}  // namespace

Result<inquiry::Events> command_of(inquiry::Source& source, const Guard& guard) {
  constexpr size_t kPerRead = 100;  // always fit into a page
  inquiry::Events out;
  const std::vector<uint64_t> all = guard.revisions();
  for (size_t at = 0; at < all.size(); at += kPerRead) {
    const auto page = std::span(all).subspan(at, std::min(kPerRead, all.size() - at));
    auto events = inquiry::trace(source, {page.begin(), page.end()}, {});
    if (!events) return events;
    std::ranges::copy_if(*events, std::back_inserter(out),
                         [](const kit::EventView& e) { return text_of(e->actor()) != "store"; });
  }
  if (out.empty()) return Error(Code::kExpired, "the changes were compacted");
  if (std::ranges::count(out, nullptr, &kit::EventView::kind) > 0)
    return Error(Code::kUnavailable, "a kind of the changes isn't known yet");
  return out;
}

verdict::EarlierReleases predecessors(const std::vector<Object>& guards, const Guard& own,
                                      const verdict::WatchList& watched) {
  std::vector<Guard> earlier;
  for (const Object& object : guards) {
    if (object.ns() == own.key.ns) earlier.push_back(read_guard(object));
  }
  // A Guard waits only for a later one.
  std::ranges::sort(earlier, std::greater(), &Guard::first);
  verdict::EarlierReleases out;
  std::set<std::string> awaited{own.key.name};
  for (const Guard& guard : earlier) {
    if (guard.status.has_ended() || !awaited.contains(guard.status.successor)) continue;
    awaited.insert(guard.key.name);
    out.is_bad |= guard.status.successor == own.key.name && guard.status.problem;
    if (auto plan = test_requests::plan_of(guard.object)) out.tests.push_back(*plan);
    for (const auto& [key, one] : watched) {
      const std::string name = guard.entry_for(key, {}).name;
      if (!name.empty() && std::ranges::count(guard.status.watched, name, &Entry::name) > 0)
        keep_earliest(key, guard, &out.undecided);
    }
  }
  return out;
}

Result<Succession> Successors::find(inquiry::Source& cluster, const std::vector<Object>& guards,
                                    const Guard& own, const inquiry::Events& command,
                                    const verdict::WatchList& watched) {
  auto is_own = [&](const ObjectKey& key) {
    auto one = watched.find(key);
    return std::ranges::count(command, key, verdict::key_of_change) > 0 ||
           (one != watched.end() && !one->second.configuration.empty());
  };
  for (const Object& object : guards) {
    const std::string uid(object.uid());
    if (found_.contains(uid)) found_[uid] = object;
    if (examined_.contains(uid)) continue;
    const Guard other = read_guard(object);
    Result<std::set<ObjectKey>> reach = std::set<ObjectKey>();
    if (other.writer == own.writer && other.watch_until != 0 && other.last > own.last)
      reach = reach_of(cluster, other);
    if (!reach) return reach.error();
    examined_.insert(uid);
    if (std::ranges::none_of(*reach, is_own)) continue;
    found_[uid] = object;
    for (const ObjectKey& key : *reach) keep_earliest(key, other, &taken_);
  }
  Succession out;
  out.taken = taken_;
  verdict::PastState ended;
  for (const auto& [uid, object] : found_) {
    const Guard other = read_guard(object);
    const GuardStatus& status = other.status;
    if (!status.has_ended() && std::ranges::count(guards, uid, &Object::uid) > 0) {
      out.running = other.key.ns == own.key.ns ? other.key.name : "";
    } else if (status.state == State::kReverted && (!status.partial || status.only_claims_left)) {
      out.reverted[other.key] = other.revisions();
    } else {
      out.stay = true;
    }
    ended = {std::max(ended.revision, object.revision()),
             std::max({ended.time, other.created, status.end_time})};
  }
  if (!found_.empty() && !out.running) out.ended = ended;
  return out;
}

}  // namespace kubus::controllers::guard
