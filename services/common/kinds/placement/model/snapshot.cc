#include "services/common/kinds/placement/model/snapshot.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"

namespace kubus::scheduler {
namespace {

bool allocatable_changed(const Facts& before, const Facts& now) {
  for (size_t r = 0; r < kResources; ++r) {
    if (now.allocatable[r] > before.allocatable[r]) return true;
  }
  return before.extended != now.extended;
}

ChangeSet difference(const Facts& before, const Facts& now) {
  if (!before.present) return kNodeAdded;
  ChangeSet out = kNoChange;
  if (before.labels != now.labels) out |= kLabels;
  if (before.taints != now.taints) out |= kTaints;
  if (before.lacks_pushed_images && !now.lacks_pushed_images) out |= kSchedulable;
  if (before.unschedulable && !now.unschedulable) out |= kSchedulable;
  if (before.port_owners != now.port_owners) out |= kPortsFreed;
  if (allocatable_changed(before, now)) out |= kAllocatable;
  return out;
}

// Adds to the entry of `key` in a sorted list, and erases it at 0.
template <class Key, class Number>
void count(std::vector<std::pair<Key, Number>>* list, const Key& key, Number by) {
  auto at = std::lower_bound(list->begin(), list->end(), key,
                             [](const auto& entry, const Key& k) { return entry.first < k; });
  if (at == list->end() || at->first != key) at = list->insert(at, {key, Number{}});
  at->second += by;
  if (at->second == Number{}) list->erase(at);
}

ChangeSet freed_by(const Load& load) {
  return kResourcesFreed | (load.ports.empty() ? kNoChange : kPortsFreed);
}

// Adds to the entry of `key` in a map, and erases it at 0.
template <class Map>
void count_in_map(Map* counts, const typename Map::key_type& key, int by) {
  auto at = counts->try_emplace(key, 0).first;
  at->second += by;
  if (at->second == 0) counts->erase(at);
}

}  // namespace

SiblingsId siblings_id_of(const Object& pod) {
  const auto* owner = controller_reference(pod);
  if (!owner || pod.terminating()) return kNoSiblings;
  std::string_view kind = text_of(owner->kind());
  if (kind == "Job" || kind == "DaemonSet") return kNoSiblings;
  // A collision only changes scores. The namespace keeps others from posing as siblings.
  std::hash<std::string_view> hash;
  return hash(text_of(owner->uid())) * 31 + hash(pod.ns());
}

bool is_daemon(const Object& pod) {
  const auto* owner = controller_reference(pod);
  return owner && text_of(owner->kind()) == "DaemonSet";
}

bool is_stateless(const Object& pod) {
  const auto* owner = controller_reference(pod);
  if (!owner || text_of(owner->kind()) != "ReplicaSet") return false;
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec || !spec->volumes()) return true;
  return std::none_of(spec->volumes()->begin(), spec->volumes()->end(), [](const auto* volume) {
    return volume->persistent_volume_claim() || volume->ephemeral() || volume->host_path();
  });
}

void add_load(const Load& load, int sign, Capacity* capacity, ExtraUsage* extra_usage) {
  for (size_t r = 0; r < kResources; ++r) capacity->used[r] += sign * load.amounts[r];
  capacity->scored_cpu += sign * load.scored_cpu;
  capacity->scored_memory += sign * load.scored_memory;
  for (auto [name, amount] : load.extended) count(&extra_usage->used, name, sign * amount);
  for (const HostPort& port : load.ports) count(&extra_usage->ports, port, sign);
}

PlacedPod placed_pod_of(const Object& pod, Names& names, PodGroups& pod_groups) {
  PlacedPod out{.load = load_of(pod, names),
                .pod_group = pod_groups.find_group(pod),
                .siblings = siblings_id_of(pod),
                .uid = std::string(pod.uid()),
                .daemon = is_daemon(pod),
                .stateless = is_stateless(pod)};
  const auto* body = pod.as<core::v1::Pod>();
  if (body->spec()) out.priority = body->spec()->priority().value_or(0);
  if (body->status()) out.since = body->status()->start_time().value_or(INT64_MAX);
  out.terminating = pod.terminating();
  return out;
}

Change Snapshot::set_node(const Object& node) {
  Facts facts = facts_of(node, names_);
  Row row = row_of(facts.name);
  const Facts& before = facts_[row];
  if (before == facts) return {row, kNoChange};
  Change change{row, difference(before, facts)};
  if (!before.present) ++nodes_;
  count_images(before, -1);
  count_images(facts, 1);
  capacity_[row].allocatable = facts.allocatable;
  set_facts(row, std::move(facts));
  log({.row = row, .facts = true});
  return change;
}

Change Snapshot::remove_node(std::string_view name) {
  auto row = find(names_.find(name));
  if (!row || !facts_[*row].present) return {};
  --nodes_;
  count_images(facts_[*row], -1);
  NameId kept = facts_[*row].name;
  set_facts(*row, Facts{.name = kept});
  capacity_[*row].allocatable = {};
  log({.row = *row, .facts = true});
  release_if_empty(*row);
  return {*row, kNodeRemoved};
}

Change Snapshot::place(const std::string& key, std::string_view node, PlacedPod pod) {
  Row row = row_of(names_.intern(node));
  auto [at, fresh] = placements_.try_emplace(key);
  Placement& placement = at->second;
  if (fresh) {
    link(&*at, row);
    placement.pod = std::move(pod);
    add(placement, 1);
    return {row, kPodAdded, placement.pod.pod_group};
  }
  bool same_load = placement.row == row && placement.pod.load == pod.load;
  Change change{placement.row, same_load ? kNoChange : freed_by(placement.pod.load), pod.pod_group};
  if (same_load && placement.pod.pod_group == pod.pod_group &&
      placement.pod.nominated == pod.nominated && placement.pod.siblings == pod.siblings) {
    count_priority(placement.pod, -1);
    placement.pod = std::move(pod);
    count_priority(placement.pod, 1);
    return change;
  }
  change.kinds |= kPodAdded | kPodRemoved;
  Row before = placement.row;
  add(placement, -1);
  unlink(&*at);
  link(&*at, row);
  placement.pod = std::move(pod);
  add(placement, 1);
  release_if_empty(before);
  return change;
}

Change Snapshot::remove_pod(const std::string& key) {
  auto at = placements_.find(key);
  if (at == placements_.end()) return {};
  add(at->second, -1);
  unlink(&*at);
  Placement placement = std::move(at->second);
  placements_.erase(at);
  release_if_empty(placement.row);
  return {placement.row, freed_by(placement.pod.load) | kPodRemoved,
          std::move(placement.pod.pod_group)};
}

void Snapshot::set_terminating(const std::string& key, bool terminating) {
  auto at = placements_.find(key);
  if (at != placements_.end()) at->second.pod.terminating = terminating;
}

int32_t Snapshot::lowest_priority() const {
  return priorities_.empty() ? INT32_MAX : priorities_.begin()->first;
}

std::optional<Row> Snapshot::find(NameId node) const {
  auto at = by_name_.find(node);
  if (at == by_name_.end()) return std::nullopt;
  return at->second;
}

const Siblings* Snapshot::siblings(SiblingsId id) const {
  auto at = siblings_.find(id);
  return at == siblings_.end() ? nullptr : &at->second;
}

size_t Snapshot::nodes_with(NameId image) const {
  auto at = images_.find(image);
  return at == images_.end() ? 0 : at->second;
}

bool Snapshot::has_changes_since(uint64_t position) const {
  return position_ - position <= kLogSize;
}

Row Snapshot::row_of(NameId node) {
  auto [at, fresh] = by_name_.try_emplace(node, rows());
  if (!fresh) return at->second;
  if (free_.empty()) {
    capacity_.emplace_back();
    facts_.emplace_back();
    extra_usage_.emplace_back();
    pods_on_.emplace_back();
  } else {
    at->second = free_.back();
    free_.pop_back();
  }
  facts_[at->second].name = node;
  return at->second;
}

void Snapshot::add(const Placement& placement, int sign) {
  add_load(placement.pod.load, sign, &capacity_[placement.row], &extra_usage_[placement.row]);
  count_priority(placement.pod, sign);
  count_group(placement, sign);
  count_sibling(placement, sign);
  log({.row = placement.row,
       .sign = static_cast<int8_t>(sign),
       .nominated = placement.pod.nominated,
       .pod_group = placement.pod.pod_group});
}

void Snapshot::count_priority(const PlacedPod& pod, int sign) {
  if (pod.nominated) return;
  auto at = priorities_.try_emplace(pod.priority, 0).first;
  at->second += static_cast<size_t>(sign);
  if (at->second == 0) priorities_.erase(at);
}

void Snapshot::link(Entry* entry, Row row) {
  entry->second.row = row;
  entry->second.index = static_cast<uint32_t>(pods_on_[row].size());
  pods_on_[row].push_back(entry);
}

void Snapshot::unlink(Entry* entry) {
  auto& entries = pods_on_[entry->second.row];
  Entry* last = entries.back();
  entries[entry->second.index] = last;
  last->second.index = entry->second.index;
  entries.pop_back();
}

void Snapshot::count_group(const Placement& placement, int sign) {
  if (!placement.pod.pod_group) return;
  auto& rows =
      placement.pod.nominated ? placement.pod.pod_group->nominated : placement.pod.pod_group->rows;
  count_in_map(&rows, placement.row, sign);
}

void Snapshot::count_sibling(const Placement& placement, int sign) {
  if (placement.pod.siblings == kNoSiblings || placement.pod.nominated) return;
  auto at = siblings_.try_emplace(placement.pod.siblings).first;
  count_in_map(&at->second.by_row, placement.row, sign);
  count_in_map(&at->second.by_zone, facts_[placement.row].zone, sign);
  if (at->second.by_row.empty()) siblings_.erase(at);
}

// The node's Pods move to its new zone.
void Snapshot::set_facts(Row row, Facts facts) {
  bool moves = facts.zone != facts_[row].zone;
  if (moves) {
    for (const Entry* pod : pods_on_[row]) count_sibling(pod->second, -1);
  }
  facts_[row] = std::move(facts);
  if (moves) {
    for (const Entry* pod : pods_on_[row]) count_sibling(pod->second, 1);
  }
}

void Snapshot::release_if_empty(Row row) {
  if (facts_[row].present || !pods_on_[row].empty()) return;
  KUBUS_CHECK(capacity_[row] == Capacity());
  by_name_.erase(facts_[row].name);
  facts_[row] = {};
  free_.push_back(row);
}

void Snapshot::count_images(const Facts& facts, int sign) {
  for (const auto& [image, bytes] : facts.images) {
    auto at = images_.try_emplace(image, 0).first;
    at->second += static_cast<size_t>(sign);
    if (at->second == 0) images_.erase(at);
  }
}

void Snapshot::log(LogEntry entry) {
  log_[position_ % kLogSize] = std::move(entry);
  ++position_;
}

}  // namespace kubus::scheduler
