#include "services/controllers/controllers.h"

#include <algorithm>

// One line per controller: the namespace of its folder, which has a function create().
#define KUBUS_CONTROLLERS(X) \
  X(replicaset)              \
  X(replicationcontroller)   \
  X(deployment)              \
  X(statefulset)             \
  X(daemonset)               \
  X(job)                     \
  X(cronjob)                 \
  X(endpointslice)           \
  X(endpoints)               \
  X(networkpolicy)           \
  X(guestnetwork)            \
  X(fencedpods)              \
  X(namespaces)              \
  X(clusterinfo)             \
  X(apiservices)             \
  X(migrations)              \
  X(gc)                      \
  X(nodelifecycle)           \
  X(shutdowns)               \
  X(guestpods)               \
  X(portowners)              \
  X(podgc)                   \
  X(imagecopies)             \
  X(lastoutputs)             \
  X(oldimages)               \
  X(volumes)                 \
  X(volumeattachments)       \
  X(volumemoves)             \
  X(volumereverts)           \
  X(volumesnapshots)         \
  X(volumestandbys)          \
  X(autoscaler)              \
  X(tokens)                  \
  X(certificates)            \
  X(problems)                \
  X(pulse)                   \
  X(guard)                   \
  X(standingguard)           \
  X(release)                 \
  X(disruption)

namespace kubus::controllers {

#define KUBUS_DECLARE(name)                           \
  namespace name {                                    \
  std::unique_ptr<Controller> create(Shared& shared); \
  }
KUBUS_CONTROLLERS(KUBUS_DECLARE)
#undef KUBUS_DECLARE

namespace {

constexpr std::string_view kLease = "kube-controller-manager";

struct Entry {
  std::string_view name;
  std::unique_ptr<Controller> (*create)(Shared& shared);
};
#define KUBUS_ENTRY(name) {#name, name::create},
constexpr Entry kAll[] = {KUBUS_CONTROLLERS(KUBUS_ENTRY)};
#undef KUBUS_ENTRY

}  // namespace

std::vector<std::string_view> controller_names() {
  std::vector<std::string_view> out;
  for (const Entry& e : kAll) out.push_back(e.name);
  return out;
}

std::vector<std::unique_ptr<Controller>> create_controllers(
    Shared& shared, const std::vector<std::string_view>& names) {
  std::vector<std::unique_ptr<Controller>> out;
  for (const Entry& e : kAll) {
    bool chosen = names.empty() || std::find(names.begin(), names.end(), e.name) != names.end();
    if (chosen) out.push_back(e.create(shared));
  }
  return out;
}

Controllers::Controllers(bus::Ports ports, Options options)
    : client_(ports, options.client),
      informers_(ports, client_),
      shared_{ports, client_, informers_, options.settings},
      all_(create_controllers(shared_, options.names)) {
  set_fence(std::nullopt);
  informers_.start();
  election_ = std::make_unique<kit::Election>(
      ports, client_,
      kit::ElectionOptions{.lease = std::string(kLease),
                           .identity = options.identity,
                           .ttl = options.lease_ttl,
                           .renew = options.lease_ttl / 3,
                           .expects_no_rival = options.expects_no_rival},
      [this](const kit::Fence& fence) { set_fence(fence); }, [this] { set_fence(std::nullopt); });
}

void Controllers::set_fence(const std::optional<kit::Fence>& fence) {
  for (auto& c : all_) c->set_fence(fence);
}

}  // namespace kubus::controllers
