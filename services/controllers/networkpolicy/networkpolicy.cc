// Maintains the AddressSets that the rules of NetworkPolicies and of confined namespaces refer to.
// Loop thread only.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <algorithm>
#include "bus/kit/reconciler.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/confined.h"
#include "services/common/kinds/policy/fenced_pods.h"
#include "services/common/kinds/policy/policy.h"
#include "services/controllers/controller.h"
#include "services/controllers/networkpolicy/plan.h"

namespace kubus::controllers::networkpolicy {
namespace {

// The scope of selectors for Pods of several namespaces.
constexpr std::string_view kAnyNamespace = "*";

// A PodSet that policies refer to, and the Pods in it.
struct Referred {
  policy::PodSet set;
  std::set<std::string> policies;
  std::map<std::string, std::vector<std::string>> addresses;  // by Pod
};

// In the form of AddressSetSpec; none if the Pod doesn't have the set's port.
std::vector<std::string> addresses_in(const policy::PodSet& set, const Object& pod) {
  std::vector<std::string> out;
  int port = set.port.empty() ? 0 : pods::named_port(pod, set.port, set.protocol);
  if (!set.port.empty() && port == 0) return out;
  for (ip::Family family : ip::kFamilies) {
    std::string address = pods::address_of(pod, family);
    if (address.empty()) continue;
    out.push_back(port == 0 ? address : ip::with_port(address, port) + "/" + set.protocol);
  }
  return out;
}

// Returns the name of the first AddressSet, which has the others' names without a number.
std::string_view base_name(std::string_view name) {
  return name.substr(0, name.find('-'));
}

std::string_view namespace_in(std::string_view key) {
  return key.substr(0, key.find('/'));
}

std::vector<policy::PodSet> pod_sets_of(const Object& object, bool with_openings) {
  std::vector<policy::PodSet> out;
  auto policy = policy::read_policy(object);
  if (!policy) return out;  // the store accepts no such policy
  std::optional<std::vector<policy::Rule>> openings;
  if (with_openings) openings = policy::all_openings(*policy);
  for (const auto* direction : {&policy->ingress, &policy->egress, &openings}) {
    if (!*direction) continue;
    for (const policy::Rule& rule : **direction)
      out.insert(out.end(), rule.pods.begin(), rule.pods.end());
  }
  return out;
}

// Whether rules see the Pod as before. Its ports can't change.
bool is_same(const Object& before, const Object& now) {
  return before && now && now.has_labels_of(before) && now.uid() == before.uid() &&
         std::ranges::all_of(ip::kFamilies, [&](ip::Family family) {
           return pods::address_of(now, family) == pods::address_of(before, family);
         });
}

}  // namespace

class NetworkPolicies : public Controller {
 public:
  explicit NetworkPolicies(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_policy(const kit::Informer::Change& change);
  void on_pod(const kit::Informer::Change& change);
  void on_namespace(const kit::Informer::Change& change);
  void on_address_set(const kit::Informer::Change& change);

  void update_confined(const kit::Informer::Change& change);
  void refer(const std::string& policy, std::string_view ns, std::vector<policy::PodSet> sets,
             Revision revision);
  void release(const std::string& key, const std::string& policy, Revision revision);
  bool holds(const std::string& key, const policy::PodSet& set, const Object& pod) const;
  void place(const std::string& key, Referred* referred, const Object& pod, Revision revision);
  void place_namespace(const std::string& key, Referred* referred, std::string_view ns,
                       Revision revision);
  void place_all(const std::string& key, Referred* referred, Revision revision);
  void reconcile(kit::Pass& pass);

  kit::Informer& policies_;
  kit::Informer& pods_;
  ObjectIndex& pod_index_;
  kit::Informer& namespaces_;
  kit::Informer& address_sets_;
  kit::Reconciler reconciler_;
  // By the key of the first AddressSet.
  std::map<std::string, Referred, std::less<>> referred_;
  SelectorIndex selectors_;                                      // of their Pods
  std::set<std::string> in_other_namespaces_;                    // keys of such sets
  std::map<std::string, std::set<std::string>> sets_of_policy_;  // keys
  std::set<std::string> confined_;                               // namespaces
};

NetworkPolicies::NetworkPolicies(Shared& shared)
    : policies_(shared.informers.of("networking.k8s.io", "networkpolicies")),
      pods_(shared.informers.of("", "pods")),
      pod_index_(shared.informers.index("", "pods")),
      namespaces_(shared.informers.of("", "namespaces")),
      address_sets_(shared.informers.of("kubus.io", "addresssets")),
      reconciler_(shared.ports, shared.client, {.name = "networkpolicy"},
                  {&policies_, &pods_, &namespaces_, &address_sets_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  policies_.on_change([this](const kit::Informer::Change& c) { on_policy(c); });
  pods_.on_change([this](const kit::Informer::Change& c) { on_pod(c); });
  namespaces_.on_change([this](const kit::Informer::Change& c) { on_namespace(c); });
  address_sets_.on_change([this](const kit::Informer::Change& c) { on_address_set(c); });
}

// ---- events ----

void NetworkPolicies::on_policy(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  refer(key_of(any), any.ns(),
        change.now ? pod_sets_of(any, !confined_.empty()) : std::vector<policy::PodSet>(),
        revision_of(change));
}

// A confined namespace needs the set of its own Pods. While there is any, its nodes also need the
// DNS servers, and the Pods that policies open to other namespaces.
void NetworkPolicies::update_confined(const kit::Informer::Change& change) {
  const std::string ns((change.now ? change.now : change.before).name());
  const bool had_none = confined_.empty();
  const bool is_confined = policy::confines_network(change.now) && !change.now.terminating();
  if (is_confined ? !confined_.insert(ns).second : confined_.erase(ns) == 0) return;
  auto all_pods_if = [](bool needed) { return std::vector<policy::PodSet>(needed ? 1 : 0); };
  refer(ns + "/", ns, all_pods_if(is_confined), revision_of(change));
  if (had_none == confined_.empty()) return;
  refer("/dns", policy::kDnsNamespace, all_pods_if(had_none), revision_of(change));
  for (const auto& [name, object] : policies_.all())
    refer(key_of(object), object.ns(), pod_sets_of(object, had_none), revision_of(change));
}

// `policy`: the key of a NetworkPolicy, or a text that is no such key.
void NetworkPolicies::refer(const std::string& policy, std::string_view ns,
                            std::vector<policy::PodSet> sets, Revision revision) {
  std::set<std::string> before = std::move(sets_of_policy_[policy]), now;
  for (policy::PodSet& set : sets) {
    std::string key = std::string(ns) + "/" + set.name();
    now.insert(key);
    auto [at, fresh] = referred_.try_emplace(key);
    at->second.policies.insert(policy);
    if (!fresh) continue;
    if (set.namespaces) in_other_namespaces_.insert(key);
    selectors_.put(key, set.namespaces ? kAnyNamespace : ns, set.pods);
    at->second.set = std::move(set);
    place_all(key, &at->second, revision);
  }
  for (const std::string& key : before) {
    if (!now.count(key)) release(key, policy, revision);
  }
  now.empty() ? void(sets_of_policy_.erase(policy))
              : void(sets_of_policy_[policy] = std::move(now));
}

void NetworkPolicies::release(const std::string& key, const std::string& policy,
                              Revision revision) {
  auto at = referred_.find(key);
  at->second.policies.erase(policy);
  if (!at->second.policies.empty()) return;
  referred_.erase(at);
  selectors_.erase(key);
  in_other_namespaces_.erase(key);
  reconciler_.add(key, revision);
}

void NetworkPolicies::on_pod(const kit::Informer::Change& change) {
  const Object& pod = change.now ? change.now : change.before;
  if (!pod || selectors_.empty() || is_same(change.before, change.now)) return;
  auto place_in_sets_of = [&](const Object& version) {
    for (std::string_view scope : {pod.ns(), kAnyNamespace}) {
      for (const std::string& key : selectors_.matching(scope, version))
        place(key, &referred_.at(key), pod, revision_of(change));
    }
  };
  place_in_sets_of(pod);
  if (change.before && !change.before.has_labels_of(pod)) place_in_sets_of(change.before);
}

void NetworkPolicies::on_namespace(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any) return;
  update_confined(change);
  if (change.now && change.before && change.now.has_labels_of(change.before)) return;
  for (const std::string& key : in_other_namespaces_)
    place_namespace(key, &referred_.at(key), any.name(), revision_of(change));
}

void NetworkPolicies::on_address_set(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  reconciler_.add(std::string(any.ns()) + "/" + std::string(base_name(any.name())),
                  revision_of(change));
}

// ---- which Pods are in which set ----

bool NetworkPolicies::holds(const std::string& key, const policy::PodSet& set,
                            const Object& pod) const {
  if (!policy::matches(set.pods, pod)) return false;
  if (!set.namespaces) return pod.ns() == namespace_in(key);
  Object ns = namespaces_.find("", pod.ns());
  return ns && policy::matches(*set.namespaces, ns);
}

void NetworkPolicies::place(const std::string& key, Referred* referred, const Object& pod,
                            Revision revision) {
  std::string name = key_of(pod);
  bool exists = bool(pods_.find(pod.ns(), pod.name()));
  std::vector<std::string> now;
  if (exists && holds(key, referred->set, pod)) now = addresses_in(referred->set, pod);
  auto had = referred->addresses.find(name);
  if (had == referred->addresses.end() ? now.empty() : now == had->second) return;
  now.empty() ? void(referred->addresses.erase(had))
              : void(referred->addresses.insert_or_assign(name, now));
  reconciler_.add(key, revision);
}

void NetworkPolicies::place_namespace(const std::string& key, Referred* referred,
                                      std::string_view ns, Revision revision) {
  for (const Object& pod : pod_index_.selected(ns, referred->set.pods))
    place(key, referred, pod, revision);
}

void NetworkPolicies::place_all(const std::string& key, Referred* referred, Revision revision) {
  reconciler_.add(key, revision);
  if (!referred->set.namespaces) return place_namespace(key, referred, namespace_in(key), revision);
  for (const auto& [name, ns] : namespaces_.all()) {
    if (policy::matches(*referred->set.namespaces, ns))
      place_namespace(key, referred, name.second, revision);
  }
}

// ---- actions ----

void NetworkPolicies::reconcile(kit::Pass& pass) {
  std::string ns(namespace_in(pass.key())), name = pass.key().substr(ns.size() + 1);
  std::vector<Object> parts;
  const auto& all = address_sets_.all();
  for (auto at = all.lower_bound({ns, name}); at != all.end(); ++at) {
    if (at->first.first != ns || base_name(at->first.second) != name) break;
    if (!policy::read_fenced_set(at->second)) parts.push_back(at->second);
  }
  auto referred = referred_.find(pass.key());
  if (referred == referred_.end()) {
    for (const Object& part : parts) pass.remove(part.key(), part.uid());
    return;
  }
  Wanted wanted{name, referred->second.set.text(), {}};
  for (const auto& [pod, own] : referred->second.addresses)
    wanted.addresses.insert(own.begin(), own.end());
  Plan next = plan(wanted, parts);
  for (const boost::json::object& set : next.create)
    pass.create(*address_sets_.options().kind, ns, set);
  for (const Plan::Change& c : next.change)
    pass.merge_patch(c.set.key(), c.patch, "", c.set.uid(), c.set.revision());
  for (const Object& part : next.remove) pass.remove(part.key(), part.uid());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<NetworkPolicies>(shared);
}

}  // namespace kubus::controllers::networkpolicy
