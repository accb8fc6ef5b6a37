#include "agents/kubelet/network/selections.h"

#include <algorithm>

#include "services/common/kinds/policy/policy.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kPoliciesFresh{10}, kPoliciesRetry{1};
// An old answer serves a Pod whose image arrives while the store is unavailable.
constexpr std::chrono::minutes kPoliciesKept{30};

// A policy that can't be read selects all Pods, as in the proxy.
selectors::LabelSelector selector_of_policy(const Object& object) {
  auto read = policy::read_policy(object);
  return read ? read->pods : selectors::LabelSelector();
}

}  // namespace

PolicySelection PolicySelections::of(const Object& pod, bus::Instant since) {
  std::string ns(pod.ns());
  const Listing& listing = by_namespace_[ns];
  const std::optional<Answer>& answer = listing.answer;
  bus::Instant now = ports_.clock.now();
  bool applies = answer && answer->sent >= since;
  bool recent = applies && now - answer->received < kPoliciesFresh;
  if (!recent && store_found_ && ports_.bus.connected()) {
    if (!listing.pending && (!listing.failed || now - listing.sent >= kPoliciesRetry)) request(ns);
    if (!listing.failed) return PolicySelection::kAwaited;
  }
  if (!applies) return PolicySelection::kNoAnswer;
  if (answer->forbidden) return PolicySelection::kForbidden;
  bool selected = std::ranges::any_of(
      answer->pods, [&](const auto& selector) { return policy::matches(selector, pod); });
  return selected ? PolicySelection::kSelected : PolicySelection::kNotSelected;
}

void PolicySelections::request(const std::string& ns) {
  Listing& listing = by_namespace_.at(ns);
  listing.pending = true;
  listing.sent = ports_.clock.now();
  client_.list_all(
      schema::builtin_kind("networking.k8s.io", "networkpolicies"), ns, "", "",
      lifetime_.bind([this, ns](const Result<kit::Page>& page) { on_listed(ns, page); }));
}

void PolicySelections::on_listed(const std::string& ns, const Result<kit::Page>& page) {
  bus::Instant now = ports_.clock.now();
  Listing& listing = by_namespace_.at(ns);
  bool forbidden = !page && page.error().code == Code::kForbidden;
  listing.pending = false;
  listing.failed = !page && !forbidden;
  if (!listing.failed)
    listing.answer = Answer{.sent = listing.sent, .received = now, .forbidden = forbidden};
  if (page) {
    for (const Object& object : page->items)
      listing.answer->pods.push_back(selector_of_policy(object));
  }
  std::erase_if(by_namespace_, [&](const auto& entry) {
    return !entry.second.pending && now - entry.second.sent > kPoliciesKept;
  });
  on_answer_();
}

}  // namespace kubus::kubelet
