// A whole cluster in one process: the classes that ship, on a simulated bus, clock and random
// source, over disks and container runtimes in memory that outlive the programs.
//
//   Cluster cluster(seed, {.nodes = 3});
//   cluster.start();
//   cluster.world.run_for(std::chrono::seconds(10));
//   cluster.process("store").kill();
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "agents/kubelet/fake/fake_network.h"
#include "agents/kubelet/fake/fake_runtime.h"
#include "bus/kit/client.h"
#include "bus/sim/world.h"
#include "services/common/host/secrets/keyring.h"
#include "services/controllers/nodelifecycle/prober.h"
#include "services/store/engine/memory.h"
#include "services/store/journal/memory.h"
#include "tests/sim/cluster/kernel.h"
#include "tests/sim/cluster/pool.h"
#include "tests/sim/cluster/process.h"

namespace kubus::kubelet {
class MoveFiles;
struct KubeletOptions;
struct PeerAnswer;
}  // namespace kubus::kubelet

namespace kubus::store {
class Store;
struct StoreOptions;
}  // namespace kubus::store

namespace kubus::sim {

struct BridgeTargets;
class Members;

// Where the bridge sends the events of a kind.
struct RouteSpec {
  // kEach: one event per request. kSubscription: to a webhook, by the Subscription of that name.
  enum class To : uint8_t { kEach, kBatches, kSubjects, kFile, kSubscription };
  std::string name;
  const schema::KindInfo* kind = nullptr;
  std::string ns;  // "": all namespaces
  To to = To::kEach;
};

struct ClusterSpec {
  int nodes = 3, schedulers = 1, controllers = 1, gateways = 1;
  int members = 0;  // of a replicated store; 0: a single one
  int cpus = 4;
  int event_nodes = 0;   // the first machines, whose runtimes have a stream of events
  bool volumes = false;  // whether the machines can move volumes
  bool pools = false;    // whether they also have pools
  bool leases = false;   // whether they hold leases, by clocks that drift
  // The share of seeds in which "store-0" and "controllers-0" run on n1, and so on.
  int shared_percent = 0;
  std::vector<RouteSpec> routes;  // without any there is no bridge
  // If a `most` below is greater than its value, the seed chooses one up to it.
  // The store compacts revisions that exceed both limits.
  uint64_t keep_revisions = 1'000'000, keep_revisions_most = 0;
  bus::Duration keep_time = std::chrono::seconds(1), keep_time_most{};
  std::map<uint16_t, bus::Duration> keep_kinds;  // for superseded values, by the kind's number
  // The maximum size of the history at any age, except for the newest revisions; 0: the store's
  // default.
  int keep_kib = 0;
  static constexpr uint64_t kKeepLeast = 100;
  // The size of the store's disk, or of the last member's; 0: it has room for everything.
  int disk_mib = 0;
  int keep_days = 0;  // of old changes
  bool limits_size() const { return keep_kib > 0 || disk_mib > 0; }
  // The time that each reading of the store's clock takes; 0: the store's processing takes no time.
  bus::Duration store_cost{}, store_cost_most{};
};

// The parts of a node that outlive its kubelet: the machine, its containers and the kubelet's
// directory.
struct Machine {
  Machine(bus::sim::World& world, const std::string& name);
  std::string name;
  bus::sim::Host& host;  // with the machine's own clock
  std::unique_ptr<kubelet::FakeRuntime> runtime;
  std::unique_ptr<kubelet::FakeNetwork> network;
  std::string directory, address;
  bool powered = true, plugged = true;
  bool frozen = false;                      // its kubelet, containers and monotonic clock
  std::multiset<const Machine*> unreached;  // the machines to which its packets are dropped
  std::vector<std::string> guests;          // processes of the control plane
  // Rules of firewalls that drop probes, and everything between it and the control plane.
  int probe_filters = 0, isolations = 0;
  std::map<std::string, std::string> marks;      // of moves, on its disk
  std::weak_ptr<kubelet::MoveFiles> move_files;  // while its kubelet runs
  Pool pool;
  int power_offs = 0;
  std::set<std::string> superseded;  // containers that a failover has left running
  MachineClock clock;                // only with ClusterSpec::leases
  Fences fences;

  bool works() const { return powered && plugged && !frozen; }
  bool reaches(const Machine& other) const {
    return works() && other.works() && !unreached.contains(&other);
  }
  // Returns whether clients can get acknowledgements from the container.
  bool serves(const kubelet::ContainerStatus& container) const {
    return container.state == kubelet::ContainerState::kRunning && !frozen &&
           fences.is_open(container.sandbox_id, clock);
  }
};

class Cluster {
 public:
  Cluster(uint64_t seed, ClusterSpec spec);
  ~Cluster();

  void start();
  // "store" or "store-0", "scheduler-0", "controllers-1", "gateway-0", "kubelet-n1", "bridge" and
  // "subscriptions-0", in this order.
  const std::vector<std::unique_ptr<Process>>& processes() const { return processes_; }
  void add(const std::string& name, Process::Make make);
  Process& process(const std::string& name);
  const std::vector<std::unique_ptr<Machine>>& machines() const { return machines_; }
  Machine& machine(std::string_view name) const;
  // The machine loses power, which ends its kubelet, guests and containers.
  void power_off(Machine& machine);
  void power_on(Machine& machine);
  // Cuts its kubelet off from the bus or joins it again, after a change of `plugged` or
  // `isolations`. Its guests follow `plugged`.
  void rewire(Machine& machine);
  // Drops the messages from one process to another. "*" stands for all. Cuts of a link add up.
  using Link = std::pair<std::string, std::string>;
  void cut_link(const Link& link);
  void repair_link(const Link& link) { cut_links_.erase(cut_links_.find(link)); }

  // The simulated process of an outside client: a user, an observer, "follower-0". It is never
  // killed.
  static constexpr size_t kFollowers = 4;
  bus::sim::Host& outside(const std::string& name);
  kit::ClientOptions client_options(const std::string& actor) const;
  store::Store* store() const;  // null while it doesn't run, or no member leads
  store::StoreOptions store_options();
  Members* members() const { return members_.get(); }  // null with a single store
  store::MemoryLog& disk() { return *log_; }
  uint64_t free_disk_bytes() const;  // of the disk that ClusterSpec::disk_mib limits
  BridgeTargets* bridge_targets() { return bridge_targets_.get(); }  // null without a bridge
  const std::string& directory() const { return directory_; }        // for files on the real disk
  const ClusterSpec& spec() const { return spec_; }
  // Removes all keys but the newest from the store. Earlier backups still need them.
  void drop_old_keys();
  // Returns all keys that were ever used.
  secrets::KeyRing all_keys() const;

  bus::sim::World world;
  secrets::KeyRing keys;                  // the content of the store's key file
  int clock_jumps = 0, wrong_clocks = 0;  // so far, corrections included; at present
  std::function<void()> on_containers;    // see make_slow_runtime()
  // Is called whenever a container that runs may have begun to serve.
  std::function<void()> check_servers = [] {};
  // Changes the options of each kubelet before it starts.
  std::function<void(Machine&, bus::Ports, kubelet::KubeletOptions*)> on_kubelet;
  // For the subjects of MoveFiles::ask(). The first returns by how much a request is delayed.
  std::function<bus::Duration(Machine& asker, const std::string& subject)> on_request;
  std::function<void(const std::string& subject, const kubelet::PeerAnswer&)> on_answer;
  // Decides whether that fault of a pool or a stream happens now, about once in `one_in` calls.
  std::function<bool(const char* fault, uint64_t one_in)> on_chance;
  bool strikes(const char* fault, uint64_t one_in) const {
    return on_chance && on_chance(fault, one_in);
  }

 private:
  void choose_from_ranges();
  void add_stores();
  void add_bridges();
  void place_guests();
  Machine* machine_of(const std::string& process) const;  // null: it has a machine of its own
  std::shared_ptr<void> make_store(bus::Ports ports);
  std::shared_ptr<void> make_kubelet(bus::Ports own, Machine& machine);
  void equip(Machine& machine);

  ClusterSpec spec_;
  std::vector<secrets::Key> old_keys_;
  std::string directory_;
  std::shared_ptr<store::MemoryTables> tables_ = std::make_shared<store::MemoryTables>();
  std::shared_ptr<store::MemoryLog> log_ = std::make_shared<store::MemoryLog>();
  store::Store* store_ = nullptr;
  std::map<std::string, bus::sim::Host*> outside_;
  std::multiset<Link> cut_links_;
  std::unique_ptr<Members> members_;
  std::unique_ptr<BridgeTargets> bridge_targets_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::unique_ptr<controllers::nodelifecycle::Prober> prober_;
  std::vector<std::unique_ptr<Process>> processes_;
};

}  // namespace kubus::sim
