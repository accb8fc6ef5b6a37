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
Result<selectors::LabelSelector> selector_in(const schema::KindInfo& kind,
                                             const json::object& spec) {
  const json::object& selector = object_in(spec, "selector");
  if (kind.builtin_resource() != "replicationcontrollers")
    return selectors::LabelSelector::from_value(selector);
  const json::object& labels =
      object_in(object_in(object_in(spec, "template"), "metadata"), "labels");
  return selectors::LabelSelector::from_value(
      json::object{{"matchLabels", selector.empty() ? labels : selector}});
}

}  // namespace

PodOwners::PodOwners(Shared& shared, kit::Informer& owners, Wake wake)
    : ports_(shared.ports),
      owners_(owners),
      index_(shared.informers.by_owner("", "pods")),
      wake_(std::move(wake)) {
  owners.on_change([this](const kit::Informer::Change& c) { on_owner(c); });
  shared.informers.of("", "pods").on_change([this](const kit::Informer::Change& c) { on_pod(c); });
}

// ---- events ----

void PodOwners::on_owner(const kit::Informer::Change& change) {
  if (change.now) return wake_(key_of(change.now), revision_of(change), {});
  if (change.before) selectors_.erase(key_of(change.before));
}

void PodOwners::on_pod(const kit::Informer::Change& change) {
  Revision revision = revision_of(change);
  if (change.before && change.now && is_same_member(change.before, change.now)) {
    // A pass reads all Pods of the owner, so a large one waits for news of several.
    size_t pods = index_.count_of(controller_of(change.now).uid);
    bus::Duration delay =
        std::min<bus::Duration>(kMaxReadinessDelay, std::chrono::milliseconds(pods));
    if (ready_since(change.before) != ready_since(change.now))
      wake_owner(change.now, revision, delay);
    return;
  }
  if (change.before) wake_owner(change.before, revision);
  if (!change.now) return;
  wake_owner(change.now, revision);
  if (!controller_of(change.now) && !change.now.terminating()) wake_matching(change.now, revision);
}

void PodOwners::wake_owner(const Object& pod, Revision revision, bus::Duration delay) {
  std::string key = controller_key(pod, *owners_.options().kind);
  if (!key.empty()) wake_(key, revision, delay);
}

void PodOwners::wake_matching(const Object& pod, Revision revision) {
  auto lookup = [&](std::string_view key) { return pod.label(key); };
  const auto& all = owners_.all();
  for (auto at = all.lower_bound({std::string(pod.ns()), ""}); at != all.end(); ++at) {
    if (at->first.first != pod.ns()) break;
    auto known = selectors_.find(key_of(at->second));
    // An owner without a known selector still has its first pass to come.
    if (known != selectors_.end() && known->second.selector.matches(lookup)) {
      wake_(known->first, revision, {});
    }
  }
}

// ---- claims ----

const selectors::LabelSelector* PodOwners::selector_of(const Object& owner,
                                                       const json::object& value) {
  auto [at, fresh] = selectors_.try_emplace(key_of(owner));
  Selector& known = at->second;
  if (!fresh && known.uid == owner.uid() && known.generation == owner.generation()) {
    return &known.selector;
  }
  auto selector = selector_in(owner.kind(), object_in(value, "spec"));
  if (!selector || selector->everything()) {
    ports_.log.error(owner.kind().singular + " " + key_of(owner) +
                     ": spec.selector is invalid or empty");
    selectors_.erase(at);
    return nullptr;
  }
  known = {std::string(owner.uid()), owner.generation(), *std::move(selector)};
  return &known.selector;
}

std::optional<std::vector<Object>> PodOwners::claim(
    kit::Pass& pass, const Object& owner, const json::object& value,
    const std::function<bool(const Object&)>& adoptable) {
  const auto* selector = selector_of(owner, value);
  if (!selector) return std::nullopt;
  Claims claims = controllers::claim(owner, *selector, index_.owned_by(owner.uid()),
                                     index_.orphans(owner.ns()), adoptable);
  send_claims(pass, owner, claims);
  return std::move(claims.owned);
}

}  // namespace kubus::controllers
