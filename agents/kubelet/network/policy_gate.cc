#include "agents/kubelet/network/policy_gate.h"

#include <algorithm>
#include <utility>

#include "services/common/host/node/kept_file.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::kubelet {
namespace {

constexpr bus::Duration kReadRulesSoon = std::chrono::milliseconds(10);
constexpr bus::Duration kReadRulesEvery = std::chrono::seconds(1);
constexpr std::chrono::seconds kPoliciesFresh{10}, kPoliciesRetry{1};

bool has_containers_in(const SandboxStatus& sandbox, const ObservedPod& observed) {
  return std::ranges::count(observed.containers, sandbox.id, &ContainerStatus::sandbox_id) > 0;
}

bool shares_address(const pod_network::AddressedPod& other, const StartingPod& pod) {
  return std::ranges::find_first_of(other.addresses, pod.addresses) != other.addresses.end();
}

pod_network::AddressedPod entry_in(const pod_network::AddressedPods& pods, const std::string& uid) {
  auto found = pods.find(uid);
  return found == pods.end() ? pod_network::AddressedPod() : found->second;
}

}  // namespace

bool rules_cover(const StartingPod& pod, const EnforcedRules& rules) {
  if (!rules.pods) return !pod.confined && (pod.selected ? !*pod.selected : !rules.kept);
  auto own = rules.pods->find(pod.uid);
  bool known = own != rules.pods->end() && own->second.addresses == pod.addresses;
  if (pod.confined && !(known && own->second.confined)) return false;
  if (!pod.selected) return known || rules.pods->empty();
  if (*pod.selected) return known && own->second.selected;
  // The rules would give it the permissions of the Pod that had its address.
  return std::ranges::none_of(*rules.pods, [&](const auto& other) {
    return other.first != pod.uid && shares_address(other.second, pod);
  });
}

PolicyGate::PolicyGate(bus::Ports ports, kit::Client& client, PolicyGateOptions options,
                       const std::vector<Object>& last_known)
    : ports_(ports),
      client_(client),
      options_(std::move(options)),
      addresses_(ports, options_.state_dir, last_known) {
  auto kept = agents::read_kept_file(options_.proxy_state_dir + pod_network::kKeptPoliciesFile,
                                     pod_network::kMaxKeptPoliciesBytes);
  rules_.kept = kept && !kept->empty();
  timer_ = ports_.clock.after(kReadRulesEvery, [this] { on_poll(); });
}

void PolicyGate::prepare(const Object& pod) {
  if (!pods::has_own_network(pod) || !store_found_ || !ports_.bus.connected()) return;
  Start& start = starts_[std::string(pod.uid())];
  if (ports_.clock.now() < start.ask_at || std::exchange(start.pending, true)) return;
  client_.get({&schema::builtin_kind("", "namespaces"), "", std::string(pod.ns())},
              lifetime_.bind([this, pod](const Result<Object>& ns) { on_namespace(pod, ns); }));
}

void PolicyGate::on_namespace(const Object& pod, const Result<Object>& ns) {
  if (!ns && ns.error().code != Code::kNotFound) return on_policies(pod, false, ns.error());
  const bool confined = ns && policy::confines_network(*ns);
  client_.list_all(schema::builtin_kind("networking.k8s.io", "networkpolicies"),
                   std::string(pod.ns()), "", "",
                   lifetime_.bind([this, pod, confined](const Result<kit::Page>& page) {
                     on_policies(pod, confined, page);
                   }));
}

void PolicyGate::on_policies(const Object& pod, bool confined, const Result<kit::Page>& page) {
  auto found = starts_.find(std::string(pod.uid()));
  if (found == starts_.end()) return;
  Start& start = found->second;
  start.pending = false;
  start.failed = !page && page.error().code != Code::kForbidden;
  start.ask_at = ports_.clock.now() + (start.failed ? kPoliciesRetry : kPoliciesFresh);
  start.answered |= !start.failed;
  if (page) {
    start.confined = confined;
    // A policy that can't be read selects all Pods, as in the proxy.
    start.selected = std::ranges::any_of(page->items, [&](const Object& object) {
      auto read = policy::read_policy(object);
      return !read || policy::matches(read->pods, pod);
    });
  }
  if (start.held_since) options_.retry(found->first);
}

std::optional<bus::Duration> PolicyGate::hold(const Object& pod, const ObservedPod& observed) {
  const SandboxStatus& sandbox = *observed.sandbox();
  if (!pods::has_own_network(pod) || has_containers_in(sandbox, observed)) return std::nullopt;
  prepare(pod);
  const std::string uid(pod.uid());
  Start& start = starts_[uid];
  if (passes(uid, start, sandbox)) return std::nullopt;
  if (!start.held_since) start.held_since = ports_.clock.now();
  const bus::Duration held = ports_.clock.now() - *start.held_since;
  // No event announces the proxy's report. It is read often only at first, when it is likely.
  start.timer = ports_.clock.after(std::clamp(held / 4, kReadRulesSoon, kReadRulesEvery),
                                   [this, uid] { options_.retry(uid); });
  return held;
}

bool PolicyGate::passes(const std::string& uid, const Start& start, const SandboxStatus& sandbox) {
  if (start.pending && !start.failed) return false;
  StartingPod starting{uid, sorted_addresses(sandbox.ips), start.selected,
                       start.answered ? start.confined : entry_in(recorded(), uid).confined};
  // The proxy may have missed the policy of a new Pod, or lost its copy of the rules.
  if (!start.answered && (!recorded().contains(uid) || entry_in(recorded(), uid).selected))
    starting.selected = true;
  addresses_.set(uid, {starting.addresses, starting.selected.value_or(false), starting.confined});
  read_rules();
  return rules_cover(starting, rules_);
}

void PolicyGate::observe(const std::string& uid, const ObservedPod& observed) {
  const SandboxStatus* sandbox = observed.sandbox();
  if (!sandbox || !sandbox->ready || sandbox->ips.empty() || !has_containers_in(*sandbox, observed))
    return;
  starts_.erase(uid);
  const pod_network::AddressedPod ruled = entry_in(rules_.pods ? *rules_.pods : recorded(), uid);
  addresses_.set(uid, {sorted_addresses(sandbox->ips), ruled.selected, ruled.confined});
}

bool PolicyGate::is_confined(const std::string& uid) const {
  return entry_in(recorded(), uid).confined;
}

void PolicyGate::release(const std::string& uid) {
  addresses_.erase(uid);
  starts_.erase(uid);
}

void PolicyGate::read_rules() {
  rules_.pods = pod_network::decode_addressed_pods(read_or_empty(options_.enforced_file));
}

void PolicyGate::on_poll() {
  timer_ = ports_.clock.after(kReadRulesEvery, [this] { on_poll(); });
  read_rules();
  if (!rules_.pods) return;
  for (const auto& [uid, pod] : recorded()) {
    const pod_network::AddressedPod ruled = entry_in(*rules_.pods, uid);
    if (pod.selected != ruled.selected || pod.confined != ruled.confined) options_.retry(uid);
  }
}

}  // namespace kubus::kubelet
