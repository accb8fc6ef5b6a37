#include "services/store/state/keeping.h"

#include <algorithm>

#include "bus/pruned.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/strings.h"
#include "services/history/inquiry/people.h"
#include "services/history/redaction/purged_event.h"
#include "services/store/state/deltas.h"
#include "services/store/state/old_changes.h"
#include "services/store/state/upgrade.h"

namespace kubus::store {
namespace {

constexpr size_t kOldStepChanges = 4096, kOldStepBytes = 16 << 20;

// "…" ends a long list, in which the status comes last.
bool is_report(const std::string& path) {
  return field_path::within(path, "status") || path == "…" || path == "metadata.generation" ||
         path == "metadata.annotations[control-plane.alpha.kubernetes.io/leader]";
}

// Returns nullopt for a change that isn't kept. Reports are left out even if they come from a
// person, because programs also run with people's credentials.
std::optional<OldChange::Rank> rank_of(uint16_t kind, const wire::Event& e) {
  std::string_view resource = kind < schema::kFirstCustomNumber ? text_of(e.resource()) : "",
                   part = text_of(e.subresource());
  bool edit = e.type() == wire::EventType::Modified;
  if (resource == "problems" || resource == "clusterproblems") {
    if (edit && std::ranges::count(strings_of(e.changed()), "spec.reason") == 0) return {};
    return OldChange::kProblem;
  }
  if (resource == "leases" || resource == "events" || resource == "lastoutputs" ||
      resource == "stagedmanifests" || part == "status" || part == "binding")
    return {};
  inquiry::Author author = inquiry::author_of(text_of(e.actor()), text_of(e.user()));
  if (author == inquiry::Author::kSystem) return {};
  if (edit && std::ranges::all_of(strings_of(e.changed()), is_report)) return {};
  if (author == inquiry::Author::kPerson) return OldChange::kPerson;
  if (resource == "endpoints" || resource == "endpointslices") return {};
  return OldChange::kProgram;
}

Rewritten meta_row(std::string key, const std::string& value) {
  return {Keyspace::kMeta, std::move(key), {value.begin(), value.end()}};
}

}  // namespace

bool Keeping::pass(uint16_t kind, ByteView event) {
  const auto& e = *flatbuffers::GetRoot<wire::Event>(event.data());
  auto rank = step_.keeps && e.time() >= step_.before_ns ? rank_of(kind, e) : std::nullopt;
  if (!rank) return true;
  OldChange change{*rank, kind, Payload::copy_of(event)};
  auto mark = tables_.get(Keyspace::kMeta, as_bytes(purge_mark(change.home(), 0).key));
  if (mark && e.revision() <= decode_revision(*mark)) return true;
  change.namespace_uid = uid_of(change.home(), e.revision());
  auto values = step_.values_before_ns.find(kind);
  if (bus::is_pruned(e) || (values != step_.values_before_ns.end() && e.time() < values->second)) {
    change.drop_values();
  } else if (e.type() != wire::EventType::Added) {
    if (Payload previous = event_at(e.previous_object()); !previous.empty())
      change.before = Payload(build_former(*flatbuffers::GetRoot<wire::Event>(previous.data())));
  }
  Buffer encoded = change.encode();
  for (Rewritten& row : change.rows(encoded)) rows_.push_back(std::move(row));
  added_ += encoded.size();
  return added_ < step_.max_added;
}

Payload Keeping::event_at(uint64_t revision) const {
  auto value = in_tables(tables_)(revision);
  auto record = value ? decode_record(*value) : std::nullopt;
  auto event = record ? event_of(tables_, *record) : std::nullopt;
  return event ? Payload::copy_of(event->view) : Payload();
}

// A uid never returns, so it is needed only while the namespace of that revision exists.
std::string Keeping::uid_of(std::string_view ns, uint64_t revision) const {
  std::string key = object_key(schema::builtin_kind("", "namespaces").number, "", ns);
  auto value = tables_.get(Keyspace::kObjects, as_bytes(key));
  if (!value || decode_entry(*value).created > revision) return "";
  Payload event = event_at(decode_entry(*value).revision);
  return event.empty() ? "" : string_of(flatbuffers::GetRoot<wire::Event>(event.data())->uid());
}

void Keeping::prune() {
  OldChanges old(tables_);
  size_t bytes = 0;
  for (auto [kind, before_ns] : step_.values_before_ns) {
    for (uint64_t revision : old.with_values(kind, before_ns, kOldStepChanges)) {
      auto change = old.at(revision);
      if (!change) continue;
      bytes += change->event.size();
      change->drop_values();
      old.put(*change, &rows_);
      if (bytes >= kOldStepBytes) return;
    }
  }
}

// A step can free more than it adds, so the limit holds under any load.
void Keeping::evict() {
  OldChanges old(tables_);
  uint64_t freed = 0, max_bytes = kOldStepBytes + 2 * added_;
  size_t limit = kOldStepChanges + rows_.size();
  auto erase = [&](int64_t before_ns, uint64_t bytes) {
    for (uint8_t rank = 0; rank < OldChange::kRanks && freed < bytes; ++rank) {
      std::vector<uint64_t> found = old.of_rank(rank, before_ns, limit);
      for (size_t i = 0; i < found.size() && freed < bytes; ++i)
        freed += old.erase(found[i], &rows_);
      if (found.size() == limit) return;  // this rank has more
    }
  };
  erase(step_.before_ns, max_bytes);
  erase(INT64_MAX, std::min(step_.excess, max_bytes));
}

std::vector<Rewritten> Keeping::finish(uint64_t horizon) {
  prune();
  evict();  // afterwards, because the last row of a key counts
  for (const auto& [ns, revision] : OldChanges(tables_).purge_marks()) {
    if (revision <= horizon) rows_.push_back(meta_row(purge_mark(ns, revision).key, ""));
  }
  if (step_.keeps && format_in(tables_) < kOldChangesFormat)
    rows_.push_back(meta_row(std::string(kMetaFormat), encode_format(kOldChangesFormat)));
  return std::move(rows_);
}

}  // namespace kubus::store
