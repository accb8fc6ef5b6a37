#include "services/scheduler/fair_shares.h"

#include <algorithm>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/confinement/confinement.h"

namespace kubus::scheduler {
namespace {

using UseByNamespace = std::map<std::string_view, Amounts>;

void add_amounts(const Amounts& amounts, int sign, Amounts* sum) {
  for (size_t r = 0; r < kResources; ++r) sum->at(r) += sign * amounts.at(r);
}

// Only the resources that the Pod requests are divided.
Amounts fair_shares_for(const Amounts& wanted, const UseByNamespace& uses,
                        const Amounts& capacity) {
  Amounts out{};
  for (size_t r = 0; r < kResources; ++r) {
    std::vector<int64_t> each;
    for (const auto& [ns, use] : uses) each.push_back(use.at(r));
    out.at(r) = wanted.at(r) > 0 ? fair_share(std::move(each), capacity.at(r)) : INT64_MAX;
  }
  return out;
}

// Whether `use` exceeds the limit in a resource that `pod` requests.
bool exceeds_limit(const Amounts& use, const Amounts& limit, const Amounts& pod) {
  for (size_t r = 0; r < kResources; ++r) {
    if (pod.at(r) > 0 && use.at(r) > limit.at(r)) return true;
  }
  return false;
}

bool fills_a_share(const Amounts& use, const Amounts& shares) {
  return !std::ranges::equal(use, shares, std::less());
}

int32_t placed_replicas(const Snapshot& snapshot, SiblingsId id) {
  const Siblings* siblings = snapshot.siblings(id);
  if (siblings == nullptr) return 0;
  int32_t out = 0;
  for (const auto& [zone, count] : siblings->by_zone) out += count;
  return out;
}

}  // namespace

int64_t fair_share(std::vector<int64_t> uses, int64_t capacity) {
  std::ranges::sort(uses);
  int64_t left = std::ssize(uses);
  for (const int64_t use : uses) {
    if (use > capacity / left) return capacity / left;
    capacity -= use;
    --left;
  }
  return INT64_MAX;
}

bool FairShares::set_namespace(std::string_view name, const Object& ns) {
  if (confinement::binds(ns, confinement::Rule::kResources)) return confined_.emplace(name).second;
  return confined_.erase(std::string(name)) > 0;
}

bool FairShares::may_yield(const PlacedPod& pod, const Candidate& candidate) const {
  return pod.pod_group && pod.pod_group->ns != candidate.pod.ns() &&
         confined_.contains(pod.pod_group->ns);
}

std::shared_ptr<const void> FairShares::compile(const Object& pod, Names& /*names*/,
                                                Signature* signature) const {
  if (!confined_.contains(pod.ns())) return nullptr;
  signature->add(pod.ns());
  return std::make_shared<std::string>(pod.ns());
}

std::vector<const Snapshot::Entry*> FairShares::surplus_on(const Snapshot& snapshot, Row row,
                                                           const Candidate& candidate) const {
  const std::string_view own = candidate.pod.ns();
  const Amounts& wanted = candidate.demand->load.amounts;
  UseByNamespace uses{{own, wanted}};
  int64_t own_since = INT64_MAX;
  std::vector<const Snapshot::Entry*> confined;
  std::vector<const Snapshot::Entry*> terminating;
  std::map<SiblingsId, int32_t> replicas;
  for (const Snapshot::Entry* entry : snapshot.pods_on(row)) {
    const PlacedPod& pod = entry->second.pod;
    if (pod.terminating) terminating.push_back(entry);
    if (pod.terminating || !pod.pod_group) continue;
    const std::string& ns = pod.pod_group->ns;
    add_amounts(pod.load.amounts, 1, &uses[ns]);
    if (ns == own) own_since = std::min(own_since, pod.since);
    if (pod.nominated || !may_yield(pod, candidate)) continue;
    confined.push_back(entry);
    replicas[pod.siblings] = placed_replicas(snapshot, pod.siblings);
  }
  const Amounts shares = fair_shares_for(wanted, uses, snapshot.capacity(row).allocatable);
  const bool is_bound = is_confined(*candidate.demand);
  if (is_bound && exceeds_limit(uses[own], shares, wanted)) return {};

  std::ranges::sort(confined, std::greater(), [&](const Snapshot::Entry* entry) {
    const PlacedPod& pod = entry->second.pod;
    return std::tuple(replicas[pod.siblings] > 1, -int64_t{pod.priority}, pod.since,
                      std::string_view(entry->first));
  });
  std::vector<const Snapshot::Entry*> out;
  for (const Snapshot::Entry* entry : confined) {
    const PlacedPod& pod = entry->second.pod;
    Amounts& use = uses[pod.pod_group->ns];
    if (!exceeds_limit(use, shares, pod.load.amounts)) continue;
    // The only replica may be a running site. A confined namespace that was there first can take
    // its room, if the rest still fills the share.
    const bool came_later = own_since != INT64_MAX && pod.since >= own_since;
    Amounts rest = use;
    add_amounts(pod.load.amounts, -1, &rest);
    const bool may_lose = came_later && fills_a_share(rest, shares);
    if (is_bound && replicas[pod.siblings] < 2 && !may_lose) continue;
    use = rest;
    --replicas[pod.siblings];
    out.push_back(entry);
  }
  if (!out.empty()) out.insert(out.end(), terminating.begin(), terminating.end());
  return out;
}

void FairShares::keep_room(const Object& pod, const Amounts& amounts, bus::Instant now) {
  constexpr std::chrono::seconds kKeptFor{20};
  const auto* owner = controller_reference(pod);
  if (owner == nullptr || text_of(owner->kind()) == "Job") return;
  std::deque<KeptRoom>& rooms = kept_[pod.field("spec.nodeName").value_or("")];
  while (!rooms.empty() && rooms.front().until <= now) rooms.pop_front();
  rooms.push_back({std::string(pod.ns()), amounts, now + kKeptFor});
}

bool FairShares::needs_kept_room(const Snapshot& snapshot, Row row, const Candidate& candidate,
                                 bus::Instant now) const {
  if (!is_confined(*candidate.demand)) return false;
  const auto rooms = kept_.find(snapshot.name(row));
  if (rooms == kept_.end()) return false;
  const Amounts& wanted = candidate.demand->load.amounts;
  Amounts used = snapshot.capacity(row).used;
  add_amounts(wanted, 1, &used);
  for (const KeptRoom& room : rooms->second) {
    if (room.until > now && room.ns != candidate.pod.ns()) add_amounts(room.amounts, 1, &used);
  }
  return exceeds_limit(used, snapshot.capacity(row).allocatable, wanted);
}

void FairShares::release_room(const std::string& node, std::string_view ns) {
  const auto rooms = kept_.find(node);
  if (rooms == kept_.end()) return;
  // The newest is the least likely to have expired.
  const auto own =
      std::ranges::find(rooms->second.rbegin(), rooms->second.rend(), ns, &KeptRoom::ns);
  if (own != rooms->second.rend()) rooms->second.erase(std::next(own).base());
  if (rooms->second.empty()) kept_.erase(rooms);
}

}  // namespace kubus::scheduler
