#include "services/controllers/pod_owners.h"

#include <algorithm>

#include "services/common/kinds/pods/pods.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers {
namespace {

namespace json = boost::json;

constexpr bus::Duration kMaxReadinessDelay = std::chrono::milliseconds(100);

// Whether a change of a Pod is at most one of its readiness, to its owner.
bool is_same_member(const Object& before, const Object& now) {
  return controller_of(now) && same_lifecycle(before, now) &&
         pods::is_finished(before) == pods::is_finished(now) && now.has_labels_of(before);
}

// A ReplicationController selects by labels; without any, by those of its template.
Result<selectors::LabelSelector> selector_in(const Object& owner, const json::object& value) {
  if (owner.kind().builtin_resource() != "replicationcontrollers") {
    if (value.empty()) return selectors::LabelSelector::from_value(part_of(owner, "spec.selector"));
    return selectors::LabelSelector::from_value(object_in(object_in(value, "spec"), "selector"));
  }
  const json::object spec = part_of(owner, "spec");
  const json::object& selector = object_in(spec, "selector");
  const json::object& labels =
      object_in(object_in(object_in(spec, "template"), "metadata"), "labels");
  return selectors::LabelSelector::from_value(
      json::object{{"matchLabels", selector.empty() ? labels : selector}});
}

}  // namespace

PodOwners::PodOwners(Shared& shared, kit::Informer& owners, Wake wake)
    : ports_(shared.ports),
      owners_(owners),
      index_(shared.informers.index("", "pods")),
      wake_(std::move(wake)) {
  owners.on_change([this](const kit::Informer::Change& c) { on_owner(c); });
  shared.informers.of("", "pods").on_change([this](const kit::Informer::Change& c) { on_pod(c); });
}

// ---- events ----

void PodOwners::on_owner(const kit::Informer::Change& change) {
  if (change.now) {
    return wake_(key_of(change.now), {.revision = revision_to_observe(change),
                                      .routine = same_spec(change.before, change.now)});
  }
  if (!change.before) return;
  selectors_.erase(key_of(change.before));
  versions_.erase(key_of(change.before));
}

void PodOwners::on_pod(const kit::Informer::Change& change) {
  Revision revision = revision_of(change);
  if (change.before && change.now && is_same_member(change.before, change.now)) {
    if (ready_since(change.before) == ready_since(change.now)) return;
    // A pass reads all Pods of the owner, so a large one waits for news of several.
    size_t pods = index_.count_of(controller_of(change.now).uid);
    bus::Duration delay =
        std::min<bus::Duration>(kMaxReadinessDelay, std::chrono::milliseconds(pods));
    return wake_owner(change.now, {revision, delay, ready(change.now)});
  }
  bool replaced = change.before && change.now && change.before.uid() != change.now.uid();
  News news{.revision = revision,
            .routine = change.before && change.before.terminating() && !replaced};
  if (change.before) wake_owner(change.before, news);
  if (!change.now) return;
  wake_owner(change.now, news);
  if (controller_of(change.now) || change.now.terminating()) return;
  // An owner without a known selector still has its first pass to come.
  for (const std::string& key : selectors_.matching(change.now.ns(), change.now)) wake_(key, news);
}

void PodOwners::wake_owner(const Object& pod, const News& news) {
  std::string key = controller_key(pod, *owners_.options().kind);
  if (!key.empty()) wake_(key, news);
}

// ---- claims ----

const selectors::LabelSelector* PodOwners::selector_of(const Object& owner,
                                                       const json::object& value) {
  std::string key = key_of(owner);
  Version version(owner.uid(), owner.generation());
  if (auto known = versions_.find(key); known != versions_.end() && known->second == version)
    return selectors_.find(key);
  auto selector = selector_in(owner, value);
  if (!selector || selector->everything()) {
    ports_.log.error(owner.kind().singular + " " + key + ": spec.selector is invalid or empty");
    selectors_.erase(key);
    versions_.erase(key);
    return nullptr;
  }
  versions_[key] = std::move(version);
  selectors_.put(key, owner.ns(), *std::move(selector));
  return selectors_.find(key);
}

std::optional<std::vector<Object>> PodOwners::claim(
    kit::Pass& pass, const Object& owner, const json::object& value,
    const std::function<bool(const Object&)>& adoptable) {
  const auto* selector = selector_of(owner, value);
  if (!selector) return std::nullopt;
  Claims claims = controllers::claim(owner, *selector, index_.owned_by(owner.uid()),
                                     index_.orphans(owner.ns(), *selector), adoptable);
  send_claims(pass, owner, claims);
  return std::move(claims.owned);
}

}  // namespace kubus::controllers
