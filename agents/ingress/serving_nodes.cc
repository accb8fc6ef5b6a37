#include "agents/ingress/serving_nodes.h"

#include <boost/json.hpp>

#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/acme/reserved_hosts.h"
#include "services/common/kinds/gateways/own_address.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::ingress {
namespace {

constexpr std::string_view kLeaseNamespace = "kube-system",
                           kLeasePrefix = requests::kServingLeasePrefix;
constexpr std::chrono::seconds kRenewEvery{15};
constexpr int kMaxMissed = 4;
constexpr const char* kSharedAnnotation = "kubus.io/ingress-address";

std::string_view shared_address_in(const Object& lease) {
  return lease ? lease.annotation(kSharedAnnotation).value_or("") : "";
}

}  // namespace

ServingNodes::ServingNodes(bus::Ports ports, kit::Client& client, std::string node,
                           std::string address, std::function<void()> changed)
    : ports_(ports),
      node_(std::move(node)),
      addresses_{std::move(address), {}},
      changed_(std::move(changed)),
      leases_(ports, client,
              {.kind = &schema::builtin_kind("coordination.k8s.io", "leases"),
               .ns = std::string(kLeaseNamespace)}),
      writer_(ports, client, {.name = "ingress-lease"}, {&leases_},
              [this](kit::Pass& pass) { reconcile(pass); }) {
  leases_.on_change([this](const kit::Informer::Change& c) { on_lease(c); });
  leases_.on_synced([this] {
    writer_.add(addresses_.own);
    update_shared();
    changed_();
  });
}

void ServingNodes::follow() {
  if (!std::exchange(started_, true)) leases_.start();
}

std::vector<Object> ServingNodes::leases() const {
  std::vector<Object> out;
  for (const auto& [key, lease] : leases_.all()) out.push_back(lease);
  return out;
}

void ServingNodes::set_serving(bool serving) {
  if (!serving) return timer_.reset();
  follow();
  withdrawn_ = false;
  if (!timer_) on_timer();
}

void ServingNodes::set_shared(const std::string& address) {
  if (std::exchange(shared_, address) != address) writer_.add(addresses_.own);
}

// A node of an earlier release names none, and would keep writing its own address into statuses.
void ServingNodes::update_shared() {
  std::set<std::string> named;
  for (const auto& [key, lease] : leases_.all()) {
    if (lease.name().starts_with(kLeasePrefix) &&
        addresses_.serving.contains(std::string(lease.name().substr(kLeasePrefix.size()))))
      named.emplace(shared_address_in(lease));
  }
  addresses_.shared = named.size() == 1 ? ip::canonical(*named.begin(), ip::Family::kV4) : "";
}

void ServingNodes::withdraw() {
  withdrawn_ = true;
  follow();
  writer_.add(addresses_.own);
}

Challenges ServingNodes::challenges() const {
  Object lease = leases_.find(kLeaseNamespace, acme::kChallengeLease);
  if (!lease) return {};
  auto text = [&](const char* key) { return std::string(lease.annotation(key).value_or("")); };
  return {text(acme::kThumbprint), split(text(acme::kHosts), ','), lease.revision().value()};
}

void ServingNodes::confirm(const Challenges& answered) {
  if (answered.hosts.empty()) return;
  answered_ = std::to_string(answered.revision);
  writer_.add(addresses_.own);
}

void ServingNodes::on_timer() {
  timer_ = ports_.clock.after(kRenewEvery, [this] { on_timer(); });
  renewal_due_ = true;
  writer_.add(addresses_.own);
}

void ServingNodes::on_lease(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (any &&
      (any.name() == acme::kChallengeLease || any.name().starts_with(acme::kReservationPrefix)))
    return changed_();
  if (!any || !any.name().starts_with(kLeasePrefix)) return;
  std::string address = ip::canonical(any.name().substr(kLeasePrefix.size()), ip::Family::kV4);
  if (address.empty()) return;
  if (address != addresses_.own) {
    change.now ? void(missed_[address] = 0) : void(missed_.erase(address));
  } else if (!change.now) {
    writer_.add(address);
  } else if (!change.before ||
             change.before.annotation(acme::kAnswered) == change.now.annotation(acme::kAnswered)) {
    // Counting renewals instead of seconds, no Lease expires while the store is unavailable.
    for (auto& [other, missed] : missed_) {
      if (++missed >= kMaxMissed) writer_.add(other);
    }
  }
  const bool came_or_went = change.now ? addresses_.serving.insert(address).second
                                       : addresses_.serving.erase(address) > 0;
  if (!came_or_went && shared_address_in(change.before) == shared_address_in(change.now)) return;
  if (leases_.synced()) update_shared();
  changed_();
}

void ServingNodes::reconcile(kit::Pass& pass) {
  if (!leases_.synced()) return;
  std::string name = std::string(kLeasePrefix) + pass.key();
  Object lease = leases_.find(kLeaseNamespace, name);
  if (!timer_) {
    if (lease && withdrawn_ && pass.key() == addresses_.own) pass.remove(lease.key(), lease.uid());
    return;
  }
  if (pass.key() != addresses_.own) {
    if (lease && missed_[pass.key()] >= kMaxMissed) pass.remove(lease.key(), lease.uid());
    return;
  }
  boost::json::object value{
      {"metadata", boost::json::object{{"name", name}}},
      {"spec",
       {{"holderIdentity", node_},
        {"leaseDurationSeconds", kRenewEvery.count() * kMaxMissed},
        {"renewTime", codec::format_micro_time(ports_.clock.wall_seconds() * 1'000'000)}}}};
  bool confirms = !answered_.empty() && (!lease || lease.annotation(acme::kAnswered) != answered_);
  if (confirms)
    make_object(make_object(value, "metadata"), "annotations")[acme::kAnswered] = answered_;
  const std::string shared = shared_.value_or(addresses_.shared);
  const bool renames = shared_address_in(lease) != shared;
  if (renames)
    make_object(make_object(value, "metadata"), "annotations")[kSharedAnnotation] = shared;
  const bool upgrades = !lease || !lease.annotation(gateways::kOwnAddresses);
  make_object(make_object(value, "metadata"), "annotations")[gateways::kOwnAddresses] = "true";
  bool due = std::exchange(renewal_due_, false);
  if (!lease) return pass.create(*leases_.options().kind, kLeaseNamespace, value);
  if (confirms || renames || upgrades || (due && !missed_.empty()))
    pass.merge_patch(lease.key(), boost::json::serialize(value));
}

}  // namespace kubus::ingress
