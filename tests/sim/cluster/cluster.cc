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
constexpr std::chrono::seconds kLeaseOnMember{6};  // as in bus/host/candidate.h
constexpr int64_t kMaxDriftPerMillion = 5000;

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
    : name(n), host(world.add_host("machine-" + n)), clock(world, host) {}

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
      controllers::Options options{.client = client_options("controllers"),
                                   .identity = name,
                                   .settings = {.prober = prober_.get()}};
      if (machine_of(name) != nullptr) options.lease_ttl = kLeaseOnMember;
      return std::make_shared<kit::RenewedStandby<controllers::Controllers, controllers::Options>>(
          ports, options, std::chrono::minutes(2));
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
    if (spec_.leases)
      machine.clock.set_drift((static_cast<int64_t>(world.random().below(3)) - 1) *
                              kMaxDriftPerMillion);
    add("kubelet-" + machine.name,
        [this, &machine](bus::Ports ports) { return make_kubelet(ports, machine); });
  }
  if (!spec_.routes.empty()) add_bridges();
  if (spec_.shared_percent > 0 && std::cmp_less(world.random().below(100), spec_.shared_percent))
    place_guests();
}

void Cluster::place_guests() {
  for (int i = 0; i < std::min(spec_.members, spec_.nodes); ++i) {
    std::vector<std::string>& guests = machines_[static_cast<size_t>(i)]->guests;
    guests.push_back("store-" + std::to_string(i));
    if (i < spec_.controllers) guests.push_back("controllers-" + std::to_string(i));
  }
}

Machine& Cluster::machine(std::string_view name) const {
  return **std::ranges::find(machines_, name, &Machine::name);
}

Machine* Cluster::machine_of(const std::string& process) const {
  for (const auto& one : machines_) {
    if (process == "kubelet-" + one->name || std::ranges::count(one->guests, process) > 0)
      return one.get();
  }
  return nullptr;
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
  world.faults().lose = nullptr;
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
  auto on_its_machine = [this, name, make = std::move(make)](bus::Ports ports) {
    Machine* home = machine_of(name);
    if (home == nullptr) return make(ports);
    if (!home->powered || home->frozen) return std::shared_ptr<void>();
    rewire(*home);
    std::shared_ptr<void> program = make(ports);
    rewire(*home);  // a member has added a host
    return program;
  };
  processes_.push_back(std::make_unique<Process>(world, name, std::move(on_its_machine)));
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
  if (std::stoi(machine.name.substr(1)) <= spec_.event_nodes)
    machine.runtime->set_events(kubelet::FakeEvents::kAll);
  machine.network = std::make_unique<kubelet::FakeNetwork>(clock);
  for (const char* image : {"web:1", "web:2", "web:3"}) machine.runtime->add_to_registry(image);
  machine.network->answer("/ready", 200);
}

void Cluster::power_off(Machine& machine) {
  process("kubelet-" + machine.name).kill();
  for (const std::string& guest : machine.guests) process(guest).kill();
  machine.fences = {};
  machine.runtime.reset();
  machine.network.reset();
  machine.powered = false;
  ++machine.power_offs;
  machine.superseded.clear();
  machine.pool.lose_power();
  equip(machine);
}

void Cluster::power_on(Machine& machine) {
  if (!std::exchange(machine.powered, true)) machine.clock.boot();
  for (const std::string& guest : machine.guests) process(guest).start();
  process("kubelet-" + machine.name).start();
}

void Cluster::rewire(Machine& machine) {
  if (bus::sim::Host* host = process("kubelet-" + machine.name).host())
    host->cut(!machine.plugged || machine.isolations > 0);
  for (const std::string& guest : machine.guests) {
    if (bus::sim::Host* host = process(guest).host()) host->cut(!machine.plugged);
    const MemberMachine* member = members_->find(guest);
    if (member != nullptr && member->replica_host != nullptr)
      member->replica_host->cut(!machine.plugged);
  }
}

void Cluster::cut_link(const Link& link) {
  cut_links_.insert(link);
  world.faults().lose = [this](const std::string& from, const std::string& to, const std::string&) {
    // A member's second host is "store-0-raft".
    auto is_meant = [](const std::string& host, const std::string& name) {
      return name == "*" || host.starts_with(name);
    };
    return std::ranges::any_of(cut_links_, [&](const Link& cut) {
      return is_meant(from, cut.first) && is_meant(to, cut.second);
    });
  };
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

std::shared_ptr<void> Cluster::make_kubelet(bus::Ports own, Machine& machine) {
  machine.clock.set_process(own.clock);
  const bus::Ports ports{own.bus,     spec_.leases ? machine.clock : own.clock,
                         own.random,  own.log,
                         own.workers, own.kinds};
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
  if (spec_.leases) options.leases = make_lease_edge(*this, machine, ports);
  if (on_kubelet) on_kubelet(machine, ports, &options);
  return std::make_shared<kubelet::Kubelet>(ports, *machine.runtime, *machine.network, options);
}

}  // namespace kubus::sim
