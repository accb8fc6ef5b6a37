#include "tests/sim/cluster/cluster.h"

#include <stdlib.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "agents/kubelet/kubelet.h"
#include "bus/kit/standby.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/ip.h"
#include "services/controllers/controllers.h"
#include "services/scheduler/scheduler.h"
#include "services/store/store.h"
#include "tests/sim/cluster/bridge_targets.h"
#include "tests/sim/cluster/gateway_program.h"
#include "tests/sim/cluster/members.h"
#include "tests/sim/cluster/volumes.h"

namespace kubus::sim {
namespace {

constexpr const char* kCluster = "sim";

// Creates a directory for the kubelets' files, in memory if possible.
std::string make_directory() {
  std::error_code code;
  bool shared = std::filesystem::is_directory("/dev/shm", code);
  std::string pattern = shared ? "/dev/shm" : std::filesystem::temp_directory_path(code).string();
  pattern += "/kubus-sim-XXXXXX";
  return ::mkdtemp(pattern.data()) ? pattern : "";
}

namespace lifecycle = controllers::nodelifecycle;

class SimProbe : public lifecycle::Probe {
 public:
  SimProbe(Cluster& cluster, const Machine& machine) : cluster_(cluster), machine_(machine) {}
  void send() override {
    if (!machine_.works() || machine_.probe_filters > 0 || machine_.isolations > 0) return;
    bool listens = cluster_.process("kubelet-" + machine_.name).runs();
    result_ = listens ? lifecycle::ProbeResult::kPortOpen : lifecycle::ProbeResult::kPortClosed;
  }
  lifecycle::ProbeResult result() override { return result_; }

 private:
  Cluster& cluster_;
  const Machine& machine_;
  lifecycle::ProbeResult result_ = lifecycle::ProbeResult::kNothing;
};

class SimProber : public lifecycle::Prober {
 public:
  explicit SimProber(Cluster& cluster) : cluster_(cluster) {}
  std::unique_ptr<lifecycle::Probe> open(const lifecycle::ProbeTarget& target) override {
    auto machine = std::ranges::find(cluster_.machines(), target.address, &Machine::address);
    KUBUS_CHECK(machine != cluster_.machines().end());
    return std::make_unique<SimProbe>(cluster_, **machine);
  }

 private:
  Cluster& cluster_;
};

}  // namespace

Machine::Machine(bus::sim::World& world, const std::string& n)
    : name(n), host(world.add_host("machine-" + n)) {}

Cluster::Cluster(uint64_t seed, ClusterSpec spec)
    : world(seed),
      spec_(spec),
      directory_(make_directory()),
      prober_(std::make_unique<SimProber>(*this)) {
  choose_from_ranges();
  keys.add_newest(secrets::make_key(world.random(), ""));
  world.faults().connect_most = std::chrono::milliseconds(500);
  add_stores();
  for (int i = 0; i < spec_.schedulers; ++i) {
    std::string name = "scheduler-" + std::to_string(i);
    add(name, [this, name](bus::Ports ports) {
      return std::make_shared<scheduler::Scheduler>(
          ports,
          scheduler::SchedulerOptions{.client = client_options("scheduler"), .identity = name});
    });
  }
  for (int i = 0; i < spec_.controllers; ++i) {
    std::string name = "controllers-" + std::to_string(i);
    add(name, [this, name](bus::Ports ports) {
      return std::make_shared<kit::RenewedStandby<controllers::Controllers, controllers::Options>>(
          ports,
          controllers::Options{.client = client_options("controllers"),
                               .identity = name,
                               .settings = {.prober = prober_.get()}},
          std::chrono::minutes(2));
    });
  }
  for (int i = 0; i < spec_.gateways; ++i) {
    add("gateway-" + std::to_string(i), [this](bus::Ports ports) {
      return std::make_shared<GatewayProgram>(ports, client_options("gateway"));
    });
  }
  for (int i = 1; i <= spec_.nodes; ++i) {
    machines_.push_back(std::make_unique<Machine>(world, "n" + std::to_string(i)));
    Machine& machine = *machines_.back();
    machine.directory = directory_ + "/" + machine.name;
    machine.address = ip::text_of(*ip::parse_address("198.18.0.0") + static_cast<unsigned>(i));
    equip(machine);
    add("kubelet-" + machine.name,
        [this, &machine](bus::Ports ports) { return make_kubelet(ports, machine); });
  }
  if (!spec_.routes.empty()) add_bridges();
}

void Cluster::add_bridges() {
  bridge_targets_ = std::make_unique<BridgeTargets>(*this, directory_ + "/bridge-targets");
  add("bridge", [this](bus::Ports ports) {
    return make_bridge(ports, client_options("bridge"), spec_.routes, *bridge_targets_);
  });
  if (std::ranges::count(spec_.routes, RouteSpec::To::kSubscription, &RouteSpec::to) == 0) return;
  for (const char* name : {"subscriptions-0", "subscriptions-1"}) {
    add(name, [this, name](bus::Ports ports) {
      return make_subscriptions(ports, client_options("subscriptions"), name, *bridge_targets_);
    });
  }
}

Cluster::~Cluster() {
  processes_.clear();
  members_.reset();
  machines_.clear();
  bridge_targets_.reset();
  std::error_code code;
  std::filesystem::remove_all(directory_, code);
}

void Cluster::choose_from_ranges() {
  auto choose = [this](uint64_t least, uint64_t most) {
    return most > least ? least + world.random().below(most - least + 1) : least;
  };
  auto choose_time = [&](bus::Duration least, bus::Duration most) {
    return bus::Duration(
        choose(static_cast<uint64_t>(least.count()), static_cast<uint64_t>(most.count())));
  };
  spec_.keep_revisions = choose(spec_.keep_revisions, spec_.keep_revisions_most);
  spec_.keep_time = choose_time(spec_.keep_time, spec_.keep_time_most);
  spec_.store_cost = choose_time(spec_.store_cost, spec_.store_cost_most);
}

void Cluster::add_stores() {
  if (spec_.members == 0) {
    if (spec_.disk_mib > 0) tables_->disk_bytes = static_cast<uint64_t>(spec_.disk_mib) << 20;
    // A part of the store's last writes may survive its crash.
    log_->tear([this] { return world.random().next(); });
    return add("store", [this](bus::Ports ports) { return make_store(ports); });
  }
  members_ = std::make_unique<Members>(*this, spec_.members);
  for (MemberMachine& machine : members_->machines())
    add(machine.name, [this, &machine](bus::Ports ports) { return members_->run(machine, ports); });
}

store::Store* Cluster::store() const {
  MemberMachine* leader = members_ ? members_->leader() : nullptr;
  return leader != nullptr ? &leader->member->store() : store_;
}

uint64_t Cluster::free_disk_bytes() const {
  return store::open_memory(members_ ? members_->machines().back().tables : tables_)
      ->usage()
      .disk_free;
}

void Cluster::add(const std::string& name, Process::Make make) {
  processes_.push_back(std::make_unique<Process>(world, name, std::move(make)));
}

void Cluster::start() {
  for (auto& p : processes_) p->start();
}

Process& Cluster::process(const std::string& name) {
  for (auto& p : processes_) {
    if (p->name() == name) return *p;
  }
  std::fprintf(stderr, "the cluster has no process %s\n", name.c_str());
  std::abort();
}

void Cluster::equip(Machine& machine) {
  bus::Clock& clock = machine.host.ports().clock;
  machine.runtime = spec_.volumes ? make_slow_runtime(*this, machine)
                                  : std::make_unique<kubelet::FakeRuntime>(clock);
  machine.network = std::make_unique<kubelet::FakeNetwork>(clock);
  for (const char* image : {"web:1", "web:2", "web:3"}) machine.runtime->add_to_registry(image);
  machine.network->answer("/ready", 200);
}

void Cluster::power_off(Machine& machine) {
  process("kubelet-" + machine.name).kill();
  machine.runtime.reset();
  machine.network.reset();
  machine.powered = false;
  ++machine.power_offs;
  machine.superseded.clear();
  machine.pool.lose_power();
  equip(machine);
}

void Cluster::power_on(Machine& machine) {
  machine.powered = true;
  process("kubelet-" + machine.name).start();
}

void Cluster::rewire(Machine& machine) {
  if (bus::sim::Host* host = process("kubelet-" + machine.name).host())
    host->cut(!machine.plugged || machine.isolations > 0);
}

bus::sim::Host& Cluster::outside(const std::string& name) {
  auto [at, fresh] = outside_.emplace(name, nullptr);
  if (fresh) at->second = &world.add_host(name);
  return *at->second;
}

kit::ClientOptions Cluster::client_options(const std::string& actor) const {
  return {.cluster = ClusterName(kCluster), .actor = Actor(actor)};
}

void Cluster::drop_old_keys() {
  for (const secrets::Key& key : keys.keys()) {
    if (key.id != keys.newest().id) old_keys_.push_back(key);
  }
  keys.drop_old();
}

secrets::KeyRing Cluster::all_keys() const {
  secrets::KeyRing out;
  for (const secrets::Key& key : old_keys_) out.add_newest(key);
  for (auto key = keys.keys().rbegin(); key != keys.keys().rend(); ++key) out.add_newest(*key);
  return out;
}

store::StoreOptions Cluster::store_options() {
  store::StoreOptions options;
  options.cluster = ClusterName(kCluster);
  options.state.cluster_id = kCluster;
  options.state.keep_revisions = spec_.keep_revisions;
  options.state.keep_time = spec_.keep_time;
  options.state.keep_kinds = spec_.keep_kinds;
  if (spec_.keep_days > 0) options.state.keep_changes = std::chrono::days(spec_.keep_days);
  if (spec_.keep_kib > 0) {
    options.state.keep_bytes = static_cast<uint64_t>(spec_.keep_kib) << 10;
    options.state.keep_least = ClusterSpec::kKeepLeast;
  }
  if (spec_.disk_mib > 0) options.state.keep_least_bytes = 512 << 10;  // as small as the room
  options.state.read_keys = [this] { return Result<secrets::KeyRing>(keys); };
  return options;
}

std::shared_ptr<void> Cluster::make_store(bus::Ports ports) {
  process("store").host()->set_clock_cost(spec_.store_cost);
  auto opened = store::Store::open(ports, store_options(), store::open_memory(tables_),
                                   store::open_memory_journal(log_, ports.workers));
  if (!opened) {
    ports.log.error("the store does not start: " + opened.error().message);
    return nullptr;
  }
  store_ = opened->get();
  return std::shared_ptr<store::Store>(opened->release(), [this](store::Store* dead) {
    store_ = nullptr;
    delete dead;
  });
}

std::shared_ptr<void> Cluster::make_kubelet(bus::Ports ports, Machine& machine) {
  rewire(machine);
  kubelet::KubeletOptions options;
  options.client = client_options("kubelet:" + machine.name);
  options.node = {machine.name, machine.address, "v1", {}, "", "", ""};
  options.node.machine.hostname = machine.name;
  options.node.machine.architecture = "amd64";
  options.node.machine.cpus = spec_.cpus;
  options.node.machine.memory_bytes = int64_t(8) << 30;
  options.state_dir = machine.directory;
  if (spec_.volumes) {
    options.node.state_dir = "/simulated";  // the real path differs between runs of one seed
    options.node.stream_endpoint = options.node.stream_key = machine.name;
    options.move_files = make_move_files(*this, machine, ports);
  }
  if (spec_.pools) {
    options.subvolumes = make_subvolumes(*this, machine);
    options.fake_pool_bytes = int64_t(100) << 30;
  }
  if (on_kubelet) on_kubelet(machine, ports, &options);
  return std::make_shared<kubelet::Kubelet>(ports, *machine.runtime, *machine.network, options);
}

}  // namespace kubus::sim
