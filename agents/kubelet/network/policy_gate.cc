#include "agents/kubelet/network/policy_gate.h"

#include <algorithm>
#include <utility>

#include "services/common/host/node/kept_file.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::kubelet {
namespace {

// The proxy's report is read often only while a Pod has just begun to wait for it.
constexpr bus::Duration kReadRulesSoon = std::chrono::milliseconds(10);
constexpr bus::Duration kReadRulesEvery = std::chrono::seconds(1);
constexpr bus::Duration kRulesAreLate = std::chrono::seconds(2);

bool has_containers_in(const SandboxStatus& sandbox, const ObservedPod& observed) {
  return std::ranges::count(observed.containers, sandbox.id, &ContainerStatus::sandbox_id) > 0;
}

bool shares_address(const agents::AddressedPod& other, const StartingPod& pod) {
  return std::ranges::find_first_of(other.addresses, pod.addresses) != other.addresses.end();
}

}  // namespace

bool rules_cover(const StartingPod& pod, const EnforcedRules& rules) {
  if (!rules.pods) return pod.selected ? !*pod.selected : !rules.kept;
  auto own = rules.pods->find(pod.uid);
  bool known = own != rules.pods->end() && own->second.addresses == pod.addresses;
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
      options_(std::move(options)),
      addresses_(ports, options_.state_dir, last_known),
      selections_(ports, client, [this] { retry_all(); }) {
  auto kept = agents::read_kept_file(options_.proxy_state_dir + agents::kKeptPoliciesFile,
                                     agents::kMaxKeptPoliciesBytes);
  rules_.kept = kept && !kept->empty();
  poll_after(kReadRulesEvery);
}

void PolicyGate::prepare(const Object& pod, bus::Instant since) {
  if (pods::has_own_network(pod)) selections_.of(pod, since);
}

std::optional<bus::Duration> PolicyGate::hold(const Object& pod, const ObservedPod& observed,
                                              bus::Instant since) {
  std::string uid(pod.uid());
  const SandboxStatus& sandbox = *observed.sandbox();
  if (!pods::has_own_network(pod) || has_containers_in(sandbox, observed) ||
      passes(pod, sandbox, since)) {
    held_since_.erase(uid);
    return std::nullopt;
  }
  auto [held, fresh] = held_since_.try_emplace(uid, ports_.clock.now());
  if (fresh) poll_after(kReadRulesSoon);
  return ports_.clock.now() - held->second;
}

bool PolicyGate::passes(const Object& pod, const SandboxStatus& sandbox, bus::Instant since) {
  StartingPod starting{.uid = std::string(pod.uid()), .addresses = sorted_addresses(sandbox.ips)};
  const agents::AddressedPod* before = addresses_.find(starting.uid);
  switch (selections_.of(pod, since)) {
    case PolicySelection::kAwaited:
      return false;
    case PolicySelection::kSelected:
      starting.selected = true;
      break;
    case PolicySelection::kNotSelected:
      starting.selected = false;
      break;
    case PolicySelection::kNoAnswer:
      // The proxy may have missed the policy of a Pod that has never started, or lost its copy.
      if (!before || before->selected) starting.selected = true;
      break;
    case PolicySelection::kForbidden:
      break;
  }
  read_rules();
  if (!rules_cover(starting, rules_)) return false;
  addresses_.set(starting.uid, {starting.addresses, starting.selected.value_or(false)});
  return true;
}

void PolicyGate::observe(const std::string& uid, const ObservedPod& observed) {
  started_.erase(uid);
  const SandboxStatus* sandbox = observed.sandbox();
  if (!sandbox || !sandbox->ready || sandbox->ips.empty()) return;
  std::vector<ip::Address> addresses = sorted_addresses(sandbox->ips);
  addresses_.take_from_others(uid, addresses);
  const agents::AddressedPod* before = addresses_.find(uid);
  bool started = has_containers_in(*sandbox, observed);
  if (started) started_.insert(uid);
  if (started || before) addresses_.set(uid, {std::move(addresses), before && before->selected});
}

void PolicyGate::release(const std::string& uid) {
  addresses_.erase(uid);
  started_.erase(uid);
  held_since_.erase(uid);
}

void PolicyGate::read_rules() {
  std::string text = read_or_empty(options_.enforced_file);
  if (text == rules_text_) return;
  rules_.pods = agents::decode_addressed_pods(text);
  rules_text_ = std::move(text);
  rules_changed_ = true;
}

void PolicyGate::poll_after(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { on_poll(); });
}

void PolicyGate::on_poll() {
  bus::Instant now = ports_.clock.now();
  read_rules();
  if (rules_changed_ || now - retried_ >= kReadRulesEvery) {
    record_selections();
    retry_all();
  }
  bool soon = std::ranges::any_of(
      held_since_, [&](const auto& held) { return now - held.second < kRulesAreLate; });
  poll_after(soon ? kReadRulesSoon : kReadRulesEvery);
}

// Policies and labels change while a Pod runs.
void PolicyGate::record_selections() {
  if (!rules_.pods) return;
  for (const std::string& uid : started_) {
    auto enforced = rules_.pods->find(uid);
    bool selected = enforced != rules_.pods->end() && enforced->second.selected;
    addresses_.set(uid, {addresses_.all().at(uid).addresses, selected});
  }
}

void PolicyGate::retry_all() {
  rules_changed_ = false;
  retried_ = ports_.clock.now();
  for (const auto& [uid, since] : held_since_) options_.retry(uid);
}

}  // namespace kubus::kubelet
