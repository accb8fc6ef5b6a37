#include "tests/sim/faults/outages.h"

#include <fmt/format.h>

#include <array>

#include "agents/kubelet/kubelet.h"

namespace kubus::sim {

std::string_view name_of(Outage outage) {
  static constexpr std::array<std::string_view, kOutages> kNames{
      "power cut",      "unplugged",       "frozen",
      "cut from peer",  "mute to peer",    "cut from bus",
      "mute on bus",    "deaf on bus",     "kubelet paused",
      "kubelet killed", "kubelet stopped", "pool fails",
      "pool hangs",     "import",          "clock jump",
      "majority lost",  "bus lost",        "controllers paused"};
  return kNames.at(std::to_underlying(outage));
}

void Outages::begin(Outage outage, Machine& machine, const Machine& peer, bus::Duration length) {
  Repair repair = cause(outage, machine, peer);
  if (!repair) return;
  story_.count(fmt::format("outage: {}", name_of(outage)));
  story_.log("faults",
             fmt::format("{}: {}, with the peer {}", machine.name, name_of(outage), peer.name));
  running_.emplace(next_, Running{outage, &machine, std::move(repair)});
  delays_.add_exactly(length, [this, number = next_++] { end(number); });
}

void Outages::end(size_t number) {
  const auto ended = running_.extract(number);
  if (!ended) return;
  const Running& one = ended.mapped();
  story_.log("faults", fmt::format("{}: end of {}", one.machine->name, name_of(one.outage)));
  one.repair();
}

void Outages::end_on(const Machine& machine) {
  for (const auto& [number, one] : std::map(running_)) {
    if (one.machine == &machine) end(number);
  }
}

void Outages::end_all() {
  while (!running_.empty()) end(running_.begin()->first);
}

Outages::Repair Outages::cause(Outage outage, Machine& machine, const Machine& peer) {
  const std::string kubelet = "kubelet-" + machine.name;
  const ClusterSpec& spec = cluster_.spec();
  switch (outage) {
    case Outage::kPowerCut:
      return cut_power(machine);
    case Outage::kUnplugged:
      return unplug(machine);
    case Outage::kFrozen:
      return freeze(machine);
    case Outage::kCutFromPeer:
      return [there = cut_from_peer(machine, peer),
              back = cut_from_peer(cluster_.machine(peer.name), machine)] { there(), back(); };
    case Outage::kMuteToPeer:
      return cut_from_peer(machine, peer);
    case Outage::kCutFromBus:
      return [out = cut({kubelet, "*"}), in = cut({"*", kubelet})] { out(), in(); };
    case Outage::kMuteOnBus:
      return cut({kubelet, "*"});
    case Outage::kDeafOnBus:
      return cut({"*", kubelet});
    case Outage::kKubeletPaused:
      return pause({kubelet}, &machine);
    case Outage::kKubeletKilled:
      return kill({kubelet});
    case Outage::kKubeletStopped:
      return stop_kubelet(machine);
    case Outage::kPoolFails:
      return break_pool(machine, Pool::Health::kFails);
    case Outage::kPoolHangs:
      return break_pool(machine, Pool::Health::kHangs);
    case Outage::kImport:
      machine.pool.import_ms = 3000 + ports_.random.below(20'000);
      return [&machine] { machine.pool.import_ms = 0; };
    case Outage::kClockJump:
      return jump_clock(machine);
    case Outage::kMajorityLost:
      return kill(
          names_of("store", spec.members,
                   static_cast<int>(ports_.random.below(static_cast<uint64_t>(spec.members)))));
    case Outage::kBusLost:
      return isolate_all();
    case Outage::kControllersPaused:
      return pause(names_of("controllers", spec.controllers, -1), nullptr);
  }
  return nullptr;
}

std::vector<std::string> Outages::names_of(const std::string& program, int count,
                                           int except) const {
  std::vector<std::string> out;
  for (int i = 0; i < count; ++i) {
    if (i != except) out.push_back(fmt::format("{}-{}", program, i));
  }
  return out;
}

// ---- machines ----

Outages::Repair Outages::cut_power(Machine& machine) {
  if (!machine.powered) return nullptr;
  cluster_.power_off(machine);
  return [this, &machine] { cluster_.power_on(machine); };
}

Outages::Repair Outages::unplug(Machine& machine) {
  if (!std::exchange(machine.plugged, false)) return nullptr;
  cluster_.rewire(machine);
  return [this, &machine] {
    machine.plugged = true;
    cluster_.rewire(machine);
  };
}

Outages::Repair Outages::freeze(Machine& machine) {
  if (!machine.powered || std::exchange(machine.frozen, true)) return nullptr;
  machine.host.pause();
  const Repair resume = pause({"kubelet-" + machine.name}, &machine);
  return [this, &machine, resume, since = ports_.clock.now(), boots = machine.power_offs] {
    if (machine.power_offs == boots) machine.clock.leave_out(ports_.clock.now() - since);
    machine.frozen = false;
    machine.host.resume();
    resume();
    if (machine.powered) cluster_.power_on(machine);  // what was to start meanwhile
    cluster_.check_servers();
  };
}

Outages::Repair Outages::break_pool(Machine& machine, Pool::Health health) {
  machine.pool.health = health;
  return [&machine] { machine.pool.health = Pool::Health::kWorks; };
}

// Seconds matter to a lease, and hours to everything else.
Outages::Repair Outages::jump_clock(Machine& machine) {
  const uint64_t max_ms = ports_.random.below(3) == 0 ? 7'200'000 : 30'000;
  const bus::Duration by = std::chrono::milliseconds(ports_.random.below(2 * max_ms)) -
                           std::chrono::milliseconds(static_cast<int64_t>(max_ms));
  auto jump = [this, &machine, by](int direction) {
    story_.log("faults", fmt::format("the clock of {} jumps by {} s", machine.name,
                                     direction * by / std::chrono::seconds(1)));
    ++cluster_.clock_jumps;
    cluster_.wrong_clocks += direction;
    machine.host.jump_wall_clock(direction * by);
    cluster_.check_servers();
  };
  jump(1);
  return [jump] { jump(-1); };
}

// ---- networks ----

Outages::Repair Outages::cut_from_peer(Machine& machine, const Machine& peer) {
  return [&machine, at = machine.unreached.insert(&peer)] { machine.unreached.erase(at); };
}

Outages::Repair Outages::isolate_all() {
  auto change = [this](int by) {
    for (const auto& machine : cluster_.machines()) {
      machine->isolations += by;
      cluster_.rewire(*machine);
    }
  };
  change(1);
  return [change] { change(-1); };
}

Outages::Repair Outages::cut(const Cluster::Link& link) {
  cluster_.cut_link(link);
  return [this, link] { cluster_.repair_link(link); };
}

// ---- processes ----

// They stay paused while `machine` is frozen. It can be null.
Outages::Repair Outages::pause(const std::vector<std::string>& processes, const Machine* machine) {
  for (const std::string& name : processes) {
    if (bus::sim::Host* host = cluster_.process(name).host()) host->pause();
  }
  return [this, processes, machine] {
    if (machine != nullptr && machine->frozen) return;
    for (const std::string& name : processes) {
      if (bus::sim::Host* host = cluster_.process(name).host()) host->resume();
    }
  };
}

Outages::Repair Outages::kill(const std::vector<std::string>& processes) {
  for (const std::string& name : processes) cluster_.process(name).kill();
  return [this, processes] {
    for (const std::string& name : processes) cluster_.process(name).start();
  };
}

// As in the kubelet's main().
Outages::Repair Outages::stop_kubelet(const Machine& machine) {
  constexpr std::chrono::seconds kMaxWait{3};
  Process& process = cluster_.process("kubelet-" + machine.name);
  if (!process.runs() || process.host()->paused()) return nullptr;
  auto is_repaired = std::make_shared<bool>(false);
  auto exit = [&process, is_repaired, life = process.lives()] {
    if (process.lives() == life) process.kill();
    if (*is_repaired) process.start();
  };
  delays_.add_exactly(kMaxWait, exit);
  process.program<kubelet::Kubelet>()->prepare_exit(
      [this, exit] { delays_.add_exactly({}, exit); });
  return [&process, is_repaired] {
    *is_repaired = true;
    process.start();
  };
}

}  // namespace kubus::sim
