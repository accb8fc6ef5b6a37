// Lists each version of a group that the cluster serves itself as a local APIService. Loop thread
// only.
#include <fmt/format.h>

#include <map>
#include <string>

#include "bus/kit/kind_follower.h"
#include "bus/kit/reconciler.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/controllers/controller.h"
#include "services/controllers/values.h"

namespace kubus::controllers::apiservices {
namespace {

namespace json = boost::json;

constexpr const char* kRegistration = "apiregistration.k8s.io";
constexpr const char* kAutomanaged = "kube-aggregator.kubernetes.io/automanaged";
constexpr const char* kAllServices = "all";

// By name. Helm would refuse to install metrics-server over an APIService for metrics.
std::map<std::string, json::object> local_services(const schema::Registry& kinds) {
  constexpr int kCoreGroup = 18000, kBuiltinGroup = 17000, kCustomGroup = 1000, kVersion = 100;
  std::map<std::string, json::object> out;
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (!kind->served() || kind->group == kRegistration || kind->group == "metrics.k8s.io")
      continue;
    std::string name = fmt::format("{}.{}", kind->version, kind->group);
    if (out.contains(name)) continue;
    bool custom = kind->number >= schema::kFirstCustomNumber;
    json::object labels{{kAutomanaged, custom ? "true" : "onstart"}};
    int priority = custom ? kCustomGroup : kind->group.empty() ? kCoreGroup : kBuiltinGroup;
    out[name] = {{"metadata", json::object{{"name", name}, {"labels", std::move(labels)}}},
                 {"spec", json::object{{"group", kind->group},
                                       {"version", kind->version},
                                       {"groupPriorityMinimum", priority},
                                       {"versionPriority", kVersion}}}};
  }
  return out;
}

}  // namespace

class LocalServices : public Controller {
 public:
  explicit LocalServices(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void reconcile(kit::Pass& pass);
  void mark_available(kit::Pass& pass, const Object& service) const;

  bus::Ports ports_;
  kit::Informer& services_;
  kit::Reconciler reconciler_;
};

LocalServices::LocalServices(Shared& shared)
    : ports_(shared.ports),
      services_(shared.informers.of(kRegistration, "apiservices")),
      reconciler_(shared.ports, shared.client, {.name = "apiservices"},
                  {&services_, &shared.informers.kinds().informer()},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  services_.on_change(
      [this](const kit::Informer::Change& c) { reconciler_.add(kAllServices, revision_of(c)); });
  shared.informers.kinds().on_change([this](uint16_t) { reconciler_.add(kAllServices); });
  reconciler_.add(kAllServices);
}

// One that names a Service belongs to its writer, even with the label.
void LocalServices::reconcile(kit::Pass& pass) {
  std::map<std::string, json::object> missing = local_services(ports_.kinds);
  for (const auto& [key, service] : services_.all()) {
    bool served = missing.erase(key.second) != 0;
    json::value spec = codec::part_to_value(service.kind(), service.bytes(), "spec");
    if (service.terminating() || value_in(spec, "service").is_object()) continue;
    if (!served && service.label(kAutomanaged)) {
      pass.remove(service.key(), service.uid());
    } else {
      mark_available(pass, service);
    }
  }
  for (const auto& [name, service] : missing) pass.create(*services_.options().kind, "", service);
}

// The store does this for new ones; this is for those that have lost their Service.
void LocalServices::mark_available(kit::Pass& pass, const Object& service) const {
  json::value status = codec::part_to_value(service.kind(), service.bytes(), "status");
  json::array conditions;
  conditions.push_back(
      json::object{{"type", "Available"},
                   {"status", "True"},
                   {"lastTransitionTime", codec::format_time(ports_.clock.wall_seconds())},
                   {"reason", "Local"},
                   {"message", "Local APIServices are always available"}});
  for (const json::value& c : array_in(status, "conditions")) {
    if (text_in(c, "type") != "Available") {
      conditions.push_back(c);
    } else if (text_in(c, "reason") == "Local") {
      return;
    }
  }
  json::object patch{{"status", json::object{{"conditions", std::move(conditions)}}}};
  pass.merge_patch(service.key(), json::serialize(patch), "status", service.uid(),
                   service.revision());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<LocalServices>(shared);
}

}  // namespace kubus::controllers::apiservices
