// Reads of one object, its history, and the index.
#include "services/store/state/view.h"

#include <algorithm>
#include <optional>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "services/store/state/clock_resets.h"
#include "services/store/state/pruner.h"
#include "services/store/state/stored.h"

namespace kubus::store {

const schema::Registry& View::kinds() const {
  return context_->ports.kinds;
}

Revision View::compacted() const {
  return Revision(context_->tables.compacted().revision);
}

Revision View::last_jump() const {
  // The followers of a replay have seen nothing that a restore undid, so they go on across it.
  if (past_) return {};
  const Jumps::Jump* jump = context_->jumps.before(revision_.value());
  return jump != nullptr && Revision(jump->base) > compacted() ? Revision(jump->base) : Revision();
}

uint64_t View::changes_between(Revision after, Revision to) const {
  return after < to ? context_->jumps.count(after.value(), to.value()) : 0;
}

Revision View::last_change_at(Revision at) const {
  return Revision(context_->jumps.revision_of(context_->jumps.position_of(at.value())));
}

int64_t View::time_ns() const {
  if (past_) {
    Payload there = event(last_change_at(revision_));
    if (there.empty()) return context_->tables.compacted().time_ns;
    return flatbuffers::GetRoot<wire::Event>(there.data())->time();
  }
  return limit_ <= context_->committed.number ? context_->committed.time_ns
                                              : context_->latest.time_ns;
}

Stored View::find(const schema::KindInfo& kind, std::string_view ns, std::string_view name) const {
  if (past_) {
    auto then = find_at(kind, ns, name, revision_);
    return then ? *std::move(then) : Stored();
  }
  auto entry =
      context_->tables.entry(Keyspace::kObjects, object_key(kind.number, ns, name), limit_);
  return entry ? stored_of(*context_, *entry, limit_) : Stored();
}

Revision View::revision_of(const schema::KindInfo& kind, std::string_view ns,
                           std::string_view name) const {
  if (past_) return find(kind, ns, name).revision;
  auto entry =
      context_->tables.entry(Keyspace::kObjects, object_key(kind.number, ns, name), limit_);
  return entry ? Revision(entry->revision) : Revision();
}

Status View::readable_at(Revision at) const {
  if (at > revision_) {
    return Error(Code::kBadRequest, "revision " + std::to_string(at.value()) +
                                        " lies ahead; the present is " +
                                        std::to_string(revision_.value()));
  }
  if (at < compacted()) {
    return Error(Code::kExpired, "revision " + std::to_string(at.value()) +
                                     " has been compacted; the oldest is " +
                                     std::to_string(compacted().value()));
  }
  const Jumps::Jump* jump = context_->jumps.before(at.value());
  if (jump != nullptr && at.value() < jump->base) {
    return Error(Code::kExpired,
                 "revision " + std::to_string(at.value()) +
                     " is not in the history: the cluster was restored to revision " +
                     std::to_string(jump->last) + ", and continued at " +
                     std::to_string(jump->base + 1));
  }
  return {};
}

Result<Stored> View::find_at(const schema::KindInfo& kind, std::string_view ns,
                             std::string_view name, Revision at) const {
  if (Status s = readable_at(at); !s.ok()) return s.error();
  std::string key = object_key(kind.number, ns, name);
  auto entry = context_->tables.entry(Keyspace::kObjects, key, limit_);
  if (!entry) entry = context_->tables.entry(Keyspace::kDead, key, limit_);
  Stored found = entry ? stored_at(*context_, *entry, at, limit_) : Stored();
  if (found.is_pruned()) return value_pruned(*context_, kind, at);
  return found;
}

Payload View::event(Revision revision) const {
  Payload value = context_->tables.get(Keyspace::kJournal, revision_key(revision), limit_);
  auto record = decode_record(value.view());
  return record ? context_->tables.event_of(revision, value, *record, limit_) : Payload();
}

HistoryPage View::history(const schema::KindInfo& kind, std::string_view ns, std::string_view name,
                          Revision before, size_t limit, size_t max_bytes) const {
  HistoryPage page;
  std::string key = object_key(kind.number, ns, name);
  auto entry = context_->tables.entry(Keyspace::kObjects, key, limit_);
  if (!entry) entry = context_->tables.entry(Keyspace::kDead, key, limit_);
  if (!entry) return page;
  Merged m = context_->tables.merged(Keyspace::kHistory, limit_);
  std::string prefix = with_u64({}, entry->oid);
  size_t bytes = 0;
  Revision last;
  Revision below = before && before <= revision_ ? before : revision_.next();
  for (m.seek_below(history_key(entry->oid, below)); m.at_prefix(prefix); m.prev()) {
    if (page.events.size() >= limit || bytes >= max_bytes) {
      page.next = last;
      break;
    }
    last = Revision(read_u64(m.key(), 8));
    page.events.push_back(event(last));
    bytes += page.events.back().size();
  }
  return page;
}

// Searches each run of ascending times, the newest first. A run has that time if it has a change
// shortly before: a cluster that is up renews Leases every few seconds. If no run has it, the
// closest change is the answer, so a short time with a wrong clock hides nothing of the other runs.
Result<Revision> View::revision_at(int64_t time_ns) const {
  constexpr int64_t kNearNs = 60'000'000'000;
  const Jumps& jumps = context_->jumps;
  const uint64_t horizon = jumps.position_of(compacted().value()),
                 head = jumps.position_of(revision_.value());
  auto time_of = [&](uint64_t position) {
    if (position <= horizon) return horizon > 0 ? context_->tables.compacted().time_ns : INT64_MIN;
    Payload e = event(Revision(jumps.revision_of(position)));
    KUBUS_CHECK(!e.empty());
    return flatbuffers::GetRoot<wire::Event>(e.data())->time();
  };
  std::vector<uint64_t> starts{horizon};
  for (Revision reset : clock_resets_in(note(kClockResetsNote).view())) {
    if (reset > compacted() && reset <= revision_)
      starts.push_back(jumps.position_of(reset.value()));
  }
  std::optional<uint64_t> closest;
  for (uint64_t end = head + 1; !starts.empty(); end = starts.back(), starts.pop_back()) {
    // The run's last position with this time or an earlier one is in [low, high).
    uint64_t low = starts.back(), high = end;
    if (time_of(low) > time_ns) continue;
    while (high - low > 1) {
      uint64_t middle = low + (high - low) / 2;
      (time_of(middle) <= time_ns ? low : high) = middle;
    }
    bool present = low == head && time_ns <= context_->ports.clock.wall_ns();
    if (present || time_ns <= time_of(low) + kNearNs) return Revision(jumps.revision_of(low));
    if (!closest || (*closest != head && time_of(low) > time_of(*closest))) closest = low;
  }
  if (!closest) return Error(Code::kExpired, "the history of that time has been compacted");
  return Revision(jumps.revision_of(*closest));
}

// ---- index ----

namespace {

std::vector<View::Name> names_below(const StateContext& context, const std::string& prefix,
                                    uint64_t limit, size_t max) {
  std::vector<View::Name> names;
  Merged m = context.tables.merged(Keyspace::kIndex, limit);
  for (m.seek_from(prefix); m.at_prefix(prefix) && names.size() < max; m.next()) {
    names.push_back(decode_object_key(as_text(m.value())));
  }
  return names;
}

}  // namespace

std::vector<View::Name> View::dependents(std::string_view owner_uid, size_t limit) const {
  return names_below(*context_, owner_prefix(owner_uid), limit_, limit);
}

std::vector<View::Name> View::on_node(std::string_view node, size_t limit) const {
  return names_below(*context_, node_prefix(node), limit_, limit);
}

std::vector<std::string> View::nodes_referring(const schema::KindInfo& kind, std::string_view ns,
                                               std::string_view name) const {
  return kubus::store::nodes_referring(*context_, kind, ns, name, limit_);
}

bool View::refers(std::string_view node, const schema::KindInfo& kind, std::string_view ns,
                  std::string_view name) const {
  std::string prefix = reference_prefix(object_key(kind.number, ns, name), node);
  Merged m = context_->tables.merged(Keyspace::kIndex, limit_);
  m.seek_from(prefix);
  return m.at_prefix(prefix) && as_text(m.value()) == node;
}

std::vector<Revision> View::effects(Revision cause, size_t limit) const {
  std::vector<Revision> out;
  std::string prefix = cause_prefix(cause.value());
  Merged m = context_->tables.merged(Keyspace::kCauses, limit_);
  for (m.seek_from(prefix); m.at_prefix(prefix) && out.size() < limit; m.next())
    out.emplace_back(read_u64(m.key(), prefix.size()));
  return out;
}

Payload View::note(std::string_view name) const {
  return context_->tables.get(Keyspace::kMeta, std::string(kMetaNote).append(name), limit_);
}

}  // namespace kubus::store
