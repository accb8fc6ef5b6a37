#include "tests/sim/pools/site.h"

#include <algorithm>

#include "agents/kubelet/storage/moves/move_files.h"
#include "agents/kubelet/storage/pool/btrfs.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/storage.h"
#include "tests/sim/pools/disks.h"
#include "tests/sim/pools/must.h"

namespace kubus::sim::pools {
namespace {

ClusterSpec two_nodes() {
  ClusterSpec out;
  out.nodes = 2;
  out.gateways = 0;
  out.volumes = true;
  return out;
}

}  // namespace

Site::Site(uint64_t seed)
    : cluster(seed, two_nodes()), person(cluster), ports_(cluster.outside("kernels").ports()) {
  cluster.world.keep_trace(false);
  cluster.on_kubelet = [this](Machine& one, bus::Ports ports, kubelet::KubeletOptions* options) {
    use_real_pool(peer_of(one), ports, &last_rounds, options);
  };
  for (const auto& one : cluster.machines()) create_pool(one->directory);
  cluster.start();
  clean_pools();
  cluster.world.run_for(std::chrono::seconds(5));
}

Site::~Site() {
  (void)unmount_below(cluster.directory());
}

// The kernel returns the space of deleted subvolumes within 30 seconds, but of real time.
void Site::clean_pools() {
  cleaner_ = ports_.clock.after(std::chrono::seconds(30), [this] { clean_pools(); });
  for (const auto& one : cluster.machines()) {
    if (one->powered) kubelet::btrfs::await_deletions(pool::pool_mount_point(one->directory));
  }
}

Application& Site::deploy(Application application) {
  Application& out = applications.emplace_back(std::move(application));
  for (const Claim& claim : out.claims) must(person.create("pvc", manifest_of(claim)));
  must(person.create("deployment", manifest_of(out, "first")));
  auto is_bound = [this](Claim& claim) {
    claim.volume = storage::volume_of(person.find("pvc", claim.name));
    return !claim.volume.empty();
  };
  if (!await([&] { return std::ranges::all_of(out.claims, is_bound) && runs(out); },
             std::chrono::minutes(1)))
    throw std::runtime_error(out.name + " doesn't start");
  return out;
}

Machine& Site::home_of(const Application& application) {
  const Object volume = person.find("pv", application.claims.front().volume);
  if (!volume) throw std::runtime_error("the volume of " + application.name + " is gone");
  return machine_named(volume.label(storage::kHostname).value_or(""));
}

bool Site::runs(const Application& application) {
  return std::ranges::any_of(home_of(application).runtime->containers(), [&](const auto& entry) {
    return entry.second.name == application.name &&
           entry.second.state == kubelet::ContainerState::kRunning;
  });
}

std::optional<standbys::Standby> Site::standby_of(const Application& application) {
  for (const Object& object : person.list("volumestandbys")) {
    if (standbys::Standby one(object); one.has_claim(application.claims.front().name)) return one;
  }
  return std::nullopt;
}

std::string Site::folder_of(const snapshots::Snapshot& snapshot) const {
  return machine_named(snapshot.node).directory + "/pool/snapshots/" + snapshot.id;
}

void Site::power_off(Machine& machine) {
  cluster.power_off(machine);
  cut_power(machine.directory);
}

void Site::power_on(Machine& machine) {
  must(pool::mount_pool(machine.directory));
  cluster.power_on(machine);
}

bool Site::await(const std::function<bool()>& done, bus::Duration limit) {
  for (const bus::Instant end = ports_.clock.now() + limit; !done();) {
    if (ports_.clock.now() >= end) return false;
    cluster.world.run_for(std::chrono::seconds(1));
  }
  return true;
}

std::string live_path(const Machine& machine, const Claim& claim) {
  return kubelet::path_of_directory(machine.directory, kubelet::directory_name(claim.volume, true));
}

}  // namespace kubus::sim::pools
