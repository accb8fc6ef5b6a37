#include "tests/sim/faults/injector.h"

#include <algorithm>
#include <iterator>

#include "tests/sim/cluster/bridge_targets.h"
#include "tests/sim/cluster/members.h"

namespace kubus::sim {
namespace {

// "store", "scheduler", "kubelet", "kubelet-n1", or "any" for all.
bool is_meant(const std::string& name, const std::string& which) {
  return which == "any" || name == which || name.rfind(which + "-", 0) == 0;
}

}  // namespace

void Injector::begin(const std::vector<Step>& steps) {
  auto& faults = cluster_.world.faults();
  for (const Step& step : steps) {
    auto permille = static_cast<unsigned>(step.number("permille", 5));
    if (step.word == "lose")
      faults.drop = permille;
    else if (step.word == "double")
      faults.duplicate = permille;
    else if (step.word == "slow")
      slow_down(step, permille);
    else
      arm(step);
  }
}

void Injector::arm(const Step& step) {
  auto every = step.duration("every", std::chrono::seconds(30)).count();
  auto wait = every / 2 + static_cast<int64_t>(ports().random.below(static_cast<uint64_t>(every)));
  size_t number = next_++;
  timers_[number] = ports().clock.after(bus::Duration(wait), [this, step, number] {
    auto keep = timers_.extract(number);
    arm(step);
    strike(step);
  });
}

void Injector::heal() {
  story_.log("faults", "all faults end");
  timers_.clear();
  auto& faults = cluster_.world.faults();
  faults.drop = faults.duplicate = faults.slow = 0;
  for (auto& [number, repair] : std::exchange(repairs_, {})) repair.second();
  for (auto& p : cluster_.processes()) p->start();
  cluster_.world.restart_server(bus::Duration(0));  // ends an outage of the server
}

void Injector::repair_later(const Step& step, std::function<void()> repair) {
  auto [least, most] = step.range("for", "0s..10s");
  auto wait =
      least.count() +
      static_cast<int64_t>(ports().random.below(static_cast<uint64_t>((most - least).count()) + 1));
  size_t number = next_++;
  repairs_[number].second = repair;
  repairs_[number].first = ports().clock.after(bus::Duration(wait), [this, number] {
    auto mine = repairs_.extract(number);
    mine.mapped().second();
  });
}

void Injector::count(const Step& step, const std::string& target) {
  ++counts_[step.word];
  story_.log("faults", step.word + " " + target);
}

std::vector<Process*> Injector::processes(const std::string& which, bool running) {
  std::vector<Process*> out;
  for (auto& p : cluster_.processes()) {
    if (is_meant(p->name(), which) && (!running || p->runs())) out.push_back(p.get());
  }
  return out;
}

void Injector::strike(const Step& step) {
  if (step.word == "kill") return kill(step);
  if (step.word == "clock" && step.name() == "all") return jump_all(step);
  if (step.word == "power-off") return power_off(step);
  if (step.word == "unplug") return unplug(step);
  if (step.word == "firewall") return filter_probes(step);
  if (step.word == "isolate") return isolate(step);
  if (step.word == "containers") return end_container(step);
  if (step.word == "runtime") return runtime(step);
  if (step.word == "disk-full") return disk_full(step);
  if (step.word == "restart-bus") return restart_bus(step);
  if (step.word == "target") return target(step);
  if (step.word == "partition") return partition(step);
  if (step.word == "power-cut") return power_cut(step);
  if (step.word == "restart") return restart_member(step);
  if (step.word == "replace") return replace_member(step);
  on_host(step);
}

// "kill all", "kill kubelet all": kills several at the same time, which restart one after another.
void Injector::kill(const Step& step) {
  bool everybody = step.name() == "all", all = everybody || step.name(1) == "all";
  std::vector<Process*> victims = processes(everybody ? "any" : step.name(), true);
  if (victims.empty()) return;
  if (!all) victims = {pick(victims)};
  count(step, all ? "all of " + step.name() : victims[0]->name());
  for (Process* p : victims) {
    p->kill();
    repair_later(step, [this, p] {
      if (!p->runs()) story_.log("faults", p->name() + " starts again");
      p->start();
    });
  }
}

// Faults of one run of a process. They affect followers, too.
void Injector::on_host(const Step& step) {
  std::vector<Process*> candidates = processes(step.name(), true);
  size_t followers = step.name() == "any" ? Cluster::kFollowers : 0;
  size_t n = ports().random.below(std::max<size_t>(candidates.size() + followers, 1));
  if (n >= candidates.size() + followers) return;
  Process* p = n < candidates.size() ? candidates[n] : nullptr;
  std::string name = p ? p->name() : "follower-" + std::to_string(n - candidates.size());
  bus::sim::Host* host = p ? p->host() : &cluster_.outside(name);
  size_t life = p ? p->lives() : 0;
  count(step, name);
  auto lives = [p, life] { return !p || (p->runs() && p->lives() == life); };
  // Of a member: its store, its Replica, or both.
  MemberMachine* member = cluster_.members() ? cluster_.members()->find(name) : nullptr;
  uint64_t part = member != nullptr ? ports().random.below(3) : 0;
  if (step.word == "clock") {
    // The clock is the machine's, so it is also that of its containers or of its Replica.
    auto machine = std::ranges::find_if(
        cluster_.machines(), [&](const auto& m) { return "kubelet-" + m->name == name; });
    bus::sim::Host* runtime = machine != cluster_.machines().end() ? &(*machine)->host : nullptr;
    return jump(step, [host, member, runtime, lives](bus::Duration by) {
      if (runtime != nullptr) runtime->jump_wall_clock(by);
      if (!lives()) return;
      host->jump_wall_clock(by);
      if (member != nullptr) member->replica_host->jump_wall_clock(by);
    });
  }
  if (part != 1) afflict(step, *host, lives);
  if (part != 0) afflict(step, *member->replica_host, lives);
}

void Injector::afflict(const Step& step, bus::sim::Host& victim, std::function<bool()> lives) {
  bus::sim::Host* host = &victim;
  auto slow_disk = [host, replicated = cluster_.members() != nullptr](bus::Duration by) {
    host->slow_lane("journal", by);
    for (const char* lane : {"log", "log-files", "apply"}) {
      if (replicated) host->slow_lane(lane, by);
    }
  };
  if (step.word == "overrun") return host->overrun();
  if (step.word == "slow-disk") slow_disk(step.range("by", "500ms").second);
  if (step.word == "pause") host->pause();
  if (step.word == "cut") host->cut(true);
  if (step.word == "disconnect") host->set_connected(false);
  repair_later(step, [this, step, host, lives, slow_disk] {
    if (!lives()) return;
    story_.log("faults", host->name() + " recovers after " + step.word);
    if (step.word == "slow-disk") slow_disk(bus::Duration(0));
    if (step.word == "pause") host->resume();
    if (step.word == "cut") host->cut(false);
    if (step.word == "disconnect") host->set_connected(true);
    // A kubelet stays cut off while its machine is.
    for (const auto& machine : cluster_.machines()) {
      if (step.word == "cut" && host->name() == "kubelet-" + machine->name)
        cluster_.rewire(*machine);
    }
  });
}

void Injector::jump(const Step& step, const std::function<void(bus::Duration)>& move) {
  auto [least, most] = step.range("by", "1h");
  auto by = static_cast<int64_t>(ports().random.below(static_cast<uint64_t>(2 * most.count()))) -
            most.count();
  auto change = [this, move, by](int direction) {
    story_.log("faults",
               "the clock jumps by " + std::to_string(direction * by / std::nano::den) + " s");
    ++cluster_.clock_jumps;
    cluster_.wrong_clocks += direction;
    move(bus::Duration(direction * by));
  };
  change(1);
  if (step.has("for")) repair_later(step, [change] { change(-1); });
}

void Injector::jump_all(const Step& step) {
  count(step, "all");
  jump(step, [this](bus::Duration by) { cluster_.world.jump_wall_clock(by); });
}

void Injector::restart_bus(const Step& step) {
  auto [least, most] = step.range("for", "0s..2s");
  auto down =
      least.count() +
      static_cast<int64_t>(ports().random.below(static_cast<uint64_t>((most - least).count()) + 1));
  count(step, "for " + std::to_string(down / 1'000'000) + " ms");
  cluster_.world.restart_server(bus::Duration(down));
}

void Injector::power_off(const Step& step) {
  const auto& machines = cluster_.machines();
  if (machines.empty()) return;
  Machine& machine = *machines[ports().random.below(machines.size())];
  Process& kubelet = cluster_.process("kubelet-" + machine.name);
  if (!kubelet.runs()) return;
  count(step, machine.name);
  cluster_.power_off(machine);
  repair_later(step, [this, &machine] { cluster_.power_on(machine); });
}

void Injector::unplug(const Step& step) {
  const auto& machines = cluster_.machines();
  if (machines.empty()) return;
  Machine& machine = *machines[ports().random.below(machines.size())];
  if (!std::exchange(machine.plugged, false)) return;
  count(step, machine.name);
  cluster_.rewire(machine);
  repair_later(step, [this, &machine] {
    story_.log("faults", machine.name + " is plugged in");
    machine.plugged = true;
    cluster_.rewire(machine);
  });
}

// "firewall n1": drops probes, but nothing else.
void Injector::filter_probes(const Step& step) {
  for (const auto& machine : cluster_.machines()) {
    if (machine->name != step.name()) continue;
    count(step, machine->name);
    ++machine->probe_filters;
    repair_later(step, [m = machine.get()] { --m->probe_filters; });
  }
}

// The control plane is cut off from two or more machines, which keep working.
void Injector::isolate(const Step& step) {
  const auto& machines = cluster_.machines();
  if (machines.size() < 2) return;
  size_t first = ports().random.below(machines.size());
  size_t many = 2 + ports().random.below(machines.size() - 1);
  auto cut = std::make_shared<std::vector<Machine*>>();
  for (size_t i = 0; i < many; ++i) cut->push_back(machines[(first + i) % machines.size()].get());
  count(step, std::to_string(many) + " machines from " + cut->front()->name + " on");
  auto change = [this, cut](int by) {
    for (Machine* machine : *cut) {
      machine->isolations += by;
      cluster_.rewire(*machine);
    }
  };
  change(1);
  repair_later(step, [change] { change(-1); });
}

// A container exits. One time in four, its event is lost.
void Injector::end_container(const Step& step) {
  std::vector<std::pair<Machine*, std::string>> running;
  for (const auto& machine : cluster_.machines()) {
    for (const auto& [id, c] : machine->runtime->containers()) {
      if (c.state == kubelet::ContainerState::kRunning) running.emplace_back(machine.get(), c.name);
    }
  }
  if (running.empty()) return;
  auto& [machine, name] = running[ports().random.below(running.size())];
  count(step, name + " on " + machine->name);
  if (machine->runtime->has_events() && ports().random.below(4) == 0)
    machine->runtime->lose_events(1);
  machine->runtime->end(name, static_cast<int>(ports().random.below(2)));
}

void Injector::runtime(const Step& step) {
  const auto& machines = cluster_.machines();
  if (machines.empty()) return;
  Machine& machine = *machines[ports().random.below(machines.size())];
  count(step, machine.name);
  machine.runtime->away(true);
  repair_later(step, [&machine] { machine.runtime->away(false); });
}

void Injector::disk_full(const Step& step) {
  count(step, "");
  cluster_.disk().fail_after(ports().random.below(4));
  repair_later(step, [this] { cluster_.disk().heal(); });
}

// A target of the bridge is down, hangs, fails or loses its replies, or the bridge's disk is full.
void Injector::target(const Step& step) {
  BridgeTargets* bridge_targets = cluster_.bridge_targets();
  if (bridge_targets == nullptr || bridge_targets->webhooks.empty()) return;
  auto at = bridge_targets->webhooks.begin();
  std::advance(at, static_cast<int64_t>(ports().random.below(bridge_targets->webhooks.size())));
  bridge::testing::Target& target = at->second;
  switch (ports().random.below(5)) {
    case 0:
      count(step, at->first + ": down");
      target.down = true;
      break;
    case 1:
      count(step, at->first + ": hangs");
      target.hang = true;
      break;
    case 2:
      count(step, at->first + ": fails sometimes");
      target.fail = 500;
      break;
    case 3:
      count(step, at->first + ": loses its replies");
      target.lose = 500;
      break;
    default:
      count(step, "the bridge's disk is full");
      bridge_targets->disk.full = true;
  }
  repair_later(step, [bridge_targets, &target] {
    target.down = target.hang = bridge_targets->disk.full = false;
    target.fail = target.lose = 0;
  });
}

void Injector::slow_down(const Step& step, unsigned permille) {
  cluster_.world.faults().slow = permille;
  cluster_.world.faults().slow_most = step.range("for", "5s").second;
}

}  // namespace kubus::sim
