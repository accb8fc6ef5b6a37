#include "agents/proxy/policy/enforcer.h"

#include <utility>

#include "schemas/lib/object_meta.h"
#include "services/common/host/node/pod_range.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"

namespace kubus::proxy {
namespace {

// How long new rules wait for AddressSets that don't exist yet. Then they count as empty.
constexpr bus::Duration kAddressPatience = std::chrono::milliseconds(500);
constexpr bus::Duration kReadRecordEvery = std::chrono::seconds(1);
// Begins the last line of a copy. For nftables it is a comment.
constexpr std::string_view kPodsComment = "# pods ";

// A policy that is left out isolates its Pods and allows nothing. If it can't even be read, it
// selects all Pods of its namespace.
policy::Policy policy_to_enforce(const Object& object, bool accepted) {
  const std::vector<policy::Rule> nothing;
  auto read = policy::read_policy(object);
  if (!read) return {.pods = {}, .ingress = nothing, .egress = nothing};
  if (!accepted && read->ingress) read->ingress = nothing;
  if (!accepted && read->egress) read->egress = nothing;
  return *std::move(read);
}

bool needs_rules(const Object& pod) {
  return pods::has_own_network(pod) && !pods::is_finished(pod);
}

}  // namespace

pod_network::AddressedPods pods_in_copy(std::string_view copy) {
  size_t comment = copy.rfind(kPodsComment);
  if (comment == std::string_view::npos) return {};
  return pod_network::decode_addressed_pods(copy.substr(comment + kPodsComment.size()))
      .value_or(pod_network::AddressedPods());
}

Enforcer::Local::Local(Enforcer* owner, const std::string& node)
    : pods(owner->ports_, owner->client_,
           {.kind = &schema::builtin_kind("", "pods"),
            .field_selector = "spec.nodeName=" + node,
            .node = node}),
      nodes(owner->ports_, owner->client_,
            {.kind = &schema::builtin_kind("", "nodes"),
             .field_selector = "metadata.name=" + node,
             .node = node}),
      sets(owner->ports_, owner->client_, [owner](const std::string& key) {
        owner->dirty_sets_.insert(key);
        owner->writer_.arm();
      }) {
  pods.on_change([owner](const kit::Informer::Change& c) { owner->on_pod(c); });
  nodes.on_change([owner](const kit::Informer::Change&) { owner->writer_.arm(); });
  for (kit::Informer* informer : {&pods, &nodes}) {
    informer->on_synced([owner] { owner->arm_changed(); });
    informer->start();
  }
}

Enforcer::Enforcer(bus::Ports ports, Dataplane& dataplane, EnforcerOptions options)
    : ports_(ports),
      options_(std::move(options)),
      client_(ports, options_.client),
      policies_(ports, client_,
                {.kind = &schema::builtin_kind("networking.k8s.io", "networkpolicies")}),
      namespaces_(ports, client_,
                  {.kind = &schema::builtin_kind("", "namespaces"), .needs_new_right = true}),
      writer_(ports, dataplane,
              {.what = "the rules of NetworkPolicies",
               .commands = [this](bool whole) { return next_commands(whole); },
               .written = [this](bool) { on_enforced(); },
               .keep = [this] { keep_addresses(); },
               .restore = options_.restore,
               .suspects = suspects()}) {
  policies_.on_change([this](const kit::Informer::Change& c) { on_policy(c); });
  policies_.on_synced([this] { arm_changed(); });
  policies_.start();
  namespaces_.on_change([this](const kit::Informer::Change& c) { on_namespace(c); });
  namespaces_.on_synced([this] { arm_changed(); });
  namespaces_.start();
}

// ---- events ----

void Enforcer::on_namespace(const kit::Informer::Change& change) {
  const std::string ns((change.now ? change.now : change.before).name());
  if (policy::confines_network(change.now)) {
    confined_.insert(ns);
  } else if (confined_.erase(ns) == 0) {
    return;
  }
  mark_pods(ns);
  arm_changed();
}

void Enforcer::on_policy(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  writer_.on_change(namespaced_name(any));
  update_policy(std::string(any.ns()), std::string(any.name()));
}

void Enforcer::update_policy(const std::string& ns, const std::string& name) {
  auto& policies = by_namespace_[ns];
  policies.erase(name);
  if (Object object = policies_.find(ns, name))
    policies[name] = policy_to_enforce(object, !writer_.is_refused(namespaced_name(object)));
  if (policies.empty()) by_namespace_.erase(ns);
  mark_pods(ns);
  for (const std::string& confined : confined_) mark_pods(confined);  // it may admit their Pods
  arm_changed();
}

void Enforcer::mark_pods(const std::string& ns) {
  if (!local_) return;
  const auto& all = local_->pods.all();
  for (auto at = all.lower_bound({ns, ""}); at != all.end() && at->first.first == ns; ++at)
    dirty_.insert(namespaced_name(at->second));
}

void Enforcer::on_pod(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any) return;  // a notice
  dirty_.insert(namespaced_name(any));
  writer_.arm();
}

void Enforcer::arm_changed() {
  changed_ = true;
  writer_.arm();
}

// ---- rules ----

std::string Enforcer::next_commands(bool whole) {
  if (!policies_.synced() || !namespaces_.synced()) return "";
  if (by_namespace_.empty() && confined_.empty()) return remove_table(whole);
  if (!local_) local_ = std::make_unique<Local>(this, options_.node);
  if (!local_->pods.synced() || !local_->nodes.synced()) return "";
  Object node = local_->nodes.find("", options_.node);
  auto node_pods = node ? agents::pod_range_of(node, ip::Family::kV4) : node_pods_;
  // Only policies need the Ingress controller to change its address.
  if (by_namespace_.empty()) node_pods.reset();
  whole |= node_pods != node_pods_;
  changed_ |= update_record();
  changed_ |= update_pods() || whole || current_.empty();
  if (changed_) follow_sets();
  if ((!changed_ && dirty_sets_.empty()) || !has_addresses()) return "";
  std::set<std::string> dirty_sets = std::exchange(dirty_sets_, {});
  std::string out;
  // Most changes are of addresses alone.
  if (!std::exchange(changed_, false)) {
    for (PolicyRules& present : current_)
      out += update_addresses(options_.table, dirty_sets, lookup(), &present);
    unkept_addresses_ |= !out.empty();
    return out;
  }
  node_pods_ = node_pods;
  AddressHolders holders(pods_, recorded_, !by_namespace_.empty());
  std::vector<PolicyRules> before = std::exchange(current_, rules(holders));
  pod_network::AddressedPods ruled_before = std::exchange(ruled_, holders.by_uid());
  unreported_ = true;
  if (whole || before.empty()) return whole_tables(current_);
  for (size_t i = 0; i < current_.size(); ++i)
    out += changes(options_.table, before[i], current_[i]);
  // A Pod can be new although no rule changes.
  if (out.empty() && ruled_ != ruled_before) on_enforced();
  return out;
}

Suspects Enforcer::suspects() {
  auto all = [this] {
    std::vector<Object> out;
    for (const auto& [name, object] : policies_.all()) out.push_back(object);
    return out;
  };
  auto changed = [this](const std::string& key) {
    size_t slash = key.find('/');
    update_policy(key.substr(0, slash), key.substr(slash + 1));
  };
  return {.all = all,
          .trial = [this](const std::set<std::string>& accepted) { return trial(accepted); },
          .changed = changed,
          .client = &client_,
          .node = options_.node};
}

std::string Enforcer::trial(const std::set<std::string>& accepted) const {
  if (!local_) return "";
  PoliciesByNamespace policies;
  for (const auto& [name, object] : policies_.all()) {
    policies[name.first][name.second] =
        policy_to_enforce(object, accepted.contains(namespaced_name(object)));
  }
  StoredPods pods;
  for (const auto& [name, pod] : local_->pods.all()) {
    if (needs_rules(pod)) pods[namespaced_name(pod)] = stored_pod(pod, policies);
  }
  return whole_tables(rules(AddressHolders(pods, recorded_, !policies.empty())));
}

std::string Enforcer::remove_table(bool whole) {
  local_.reset();
  pods_.clear();
  dirty_.clear();
  dirty_sets_.clear();
  bool may_exist = !std::exchange(current_, {}).empty() || whole;
  if (!may_exist) return "";
  ruled_.clear();
  unreported_ = true;
  return removal(options_.table);
}

StoredPod Enforcer::stored_pod(const Object& pod, const PoliciesByNamespace& policies) const {
  StoredPod out{.uid = std::string(pod.uid()), .terminating = pod.terminating()};
  for (ip::Family family : ip::kFamilies) {
    if (auto address = ip::parse_address(pods::address_of(pod, family)))
      out.addresses.push_back(*address);
  }
  if (auto own = policies.find(std::string(pod.ns())); own != policies.end())
    out.isolation = isolation_of(pod, own->second);
  out.isolation.confined = confinement_of(pod, namespaces_.find("", pod.ns()), policies);
  return out;
}

// Returns whether the rules of any Pod changed.
bool Enforcer::update_pods() {
  bool any = false;
  for (const std::string& key : std::exchange(dirty_, {})) {
    std::string ns = key.substr(0, key.find('/'));
    Object pod = local_->pods.find(ns, key.substr(ns.size() + 1));
    if (!pod || !needs_rules(pod)) {
      any |= pods_.erase(key) > 0;
      continue;
    }
    StoredPod now = stored_pod(pod, by_namespace_);
    any |= std::exchange(pods_[key], now) != now;
  }
  return any;
}

// Returns whether the kubelet's record changed. No event announces that.
bool Enforcer::update_record() {
  if (!options_.recorded) return false;
  local_->record_timer = ports_.clock.after(kReadRecordEvery, [this] {
    if (update_record()) arm_changed();
  });
  pod_network::AddressedPods now = options_.recorded();
  return std::exchange(recorded_, now) != now;
}

// Follows the sets that the Pods refer to.
void Enforcer::follow_sets() {
  std::set<std::string> keys;
  for (const auto& [name, pod] : pods_) {
    for (const auto* allowed :
         {&pod.isolation.ingress, &pod.isolation.egress, &pod.isolation.confined}) {
      if (!*allowed) continue;
      keys.insert((*allowed)->endpoints.begin(), (*allowed)->endpoints.end());
      for (const auto& [peers, ports] : (*allowed)->by_peers)
        keys.insert(peers.sets.begin(), peers.sets.end());
    }
  }
  local_->sets.follow(keys);
}

// Whether rules can be written: until their sets are known, the former rules stay.
bool Enforcer::has_addresses() {
  if (!local_->sets.synced()) return false;
  if (local_->sets.complete()) {
    incomplete_since_.reset();
    return true;
  }
  if (!incomplete_since_) incomplete_since_ = ports_.clock.now();
  bus::Duration left = *incomplete_since_ + kAddressPatience - ports_.clock.now();
  if (left > bus::Duration()) writer_.arm(left);
  return left <= bus::Duration();
}

std::vector<PolicyRules> Enforcer::rules(const AddressHolders& holders) const {
  std::vector<PolicyRules> out;
  for (ip::Family family : ip::kFamilies) {
    if (family == ip::Family::kV6 && options_.ipv6_pods.empty()) continue;
    out.push_back(ruleset_of(family, holders.pods(family), pod_range(family), lookup(),
                             options_.ingress, options_.internal));
  }
  return out;
}

AddressLookup Enforcer::lookup() const {
  return [this](const std::set<std::string>& keys, ip::Family family) {
    return local_->sets.elements(keys, family);
  };
}

// Returns the addresses of this node's Pods; "" if the Node has no range.
std::string Enforcer::pod_range(ip::Family family) const {
  Object node = local_->nodes.find("", options_.node);
  auto range = node ? agents::pod_range_of(node, family) : std::nullopt;
  return range ? ip::text_of(range->first) + "-" + ip::text_of(range->last) : "";
}

std::string Enforcer::whole_tables(const std::vector<PolicyRules>& families) const {
  return whole(
      options_.table,
      {options_.bridge, options_.ipv6_pods, options_.services, options_.ingress, node_pods_},
      families);
}

void Enforcer::on_enforced() {
  if (!std::exchange(unreported_, false)) return;
  if (options_.enforced) options_.enforced(ruled_);
  if (options_.keep) keep();
}

// on_enforced() keeps all other changes, together with its report.
void Enforcer::keep_addresses() {
  if (std::exchange(unkept_addresses_, false) && options_.keep) keep();
}

void Enforcer::keep() const {
  if (!writer_.known()) return;  // the kernel may refuse these rules
  if (current_.empty()) return options_.keep("");
  options_.keep(whole_tables(current_) + std::string(kPodsComment) +
                pod_network::encode_addressed_pods(ruled_) + "\n");
}

}  // namespace kubus::proxy
