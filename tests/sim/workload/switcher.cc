#include "tests/sim/workload/switcher.h"

#include "schemas/bus/event_generated.h"
#include "services/common/kinds/storage/snapshots.h"
#include "tests/sim/workload/moves.h"

namespace kubus::sim {
namespace {

std::string sort_of_switch(const moves::Move& move) {
  if (move.failover && move.failover->is_automatic) return "automatic failovers";
  if (move.failover) return move.failover->force ? "forced failovers" : "failovers";
  return move.standby.empty() ? "full moves" : "planned switches";
}

}  // namespace

Switcher::Switcher(Stage& stage, const Step& step) : User(stage, "user-switches", step) {
  stage.chronicle.listen([this](const kit::EventView& event, const Object& before) {
    if (before && before.kind() == moves::kind()) on_move(event, moves::Move(before));
  });
  stage.cluster.on_chance = [this](const char* fault, uint64_t n) {
    if (!one_in(n * rarity_)) return false;
    stage_.story.count(fault);
    stage_.story.log("faults", fault);
    return true;
  };
  ++owed_;  // see finish()
  start();
}

void Switcher::stop() {
  User::stop();
  delays_.cancel_all();
  stage_.cluster.on_chance = nullptr;
  for (const auto& machine : stage_.cluster.machines()) {
    stage_.cluster.power_on(*machine);
    plug(machine->name, true);
  }
  finish(0);
}

void Switcher::order(const char* resource, boost::json::object object) {
  object["metadata"].emplace_object()["name"] = "order-" + std::to_string(++count_);
  create("kubus.io", resource, "default", object);
}

void Switcher::act() {
  for (const Object& object : stage_.chronicle.all("volumestandbys")) {
    const standbys::Standby standby(object);
    if (standby.target.empty() || (!standby.state.has_copy() && !one_in(5))) continue;
    const std::string& claim = standby.volumes[ports_.random.below(standby.volumes.size())].claim;
    const bool works = stage_.cluster.machine(standby.source).works();
    if (one_in(works ? 14 : 2)) {
      fail_over(claim, standby, /*force=*/works != one_in(4));
    } else if (one_in(8)) {
      one_in(2) ? reboot(standby.source, 15'000) : unplug(standby.source);
    } else if (one_in(6)) {
      const auto& machines = stage_.cluster.machines();
      const std::string& any = machines[ports_.random.below(machines.size())]->name;
      order("volumemoves", moves::new_move(claim, {one_in(3) ? any : standby.target}));
    } else if (one_in(6)) {
      snapshot_or_revert(claim, standby);
    } else if (one_in(60)) {
      remove(object.key());
    }
  }
}

void Switcher::fail_over(const std::string& claim, const standbys::Standby& standby, bool force) {
  int64_t announced = standby.state.copy_time;
  if (standby.state.phase == standbys::Phase::kCurrent)
    announced = ports_.clock.wall_seconds() - standbys::kCurrentSeconds;
  order("volumemoves", moves::new_failover(claim, {standby.source, announced, force}));
}

// A snapshot from a time without a Pod has only one of the claims.
void Switcher::snapshot_or_revert(const std::string& claim, const standbys::Standby& standby) {
  for (const Object& object : stage_.chronicle.all("localsnapshots")) {
    const snapshots::Snapshot snapshot(object);
    if (snapshot.node != standby.source || snapshot.volumes.size() != standby.volumes.size())
      continue;
    if (!standby.has_claim(snapshot.claim)) continue;
    boost::json::object revert;
    revert["spec"].emplace_object()["snapshot"] = object.name();
    return order("volumereverts", revert);
  }
  order("localsnapshots", snapshots::new_snapshot(claim, snapshots::Reason::kManual));
}

void Switcher::on_move(const kit::EventView& event, const moves::Move& before) {
  const moves::Move move(event.object().value());
  if (event->type() == wire::EventType::Deleted && !before.has_ended())
    return stage_.story.count(sort_of_switch(move) + " Cancelled");
  if (move.message != before.message)
    stage_.story.log(name_, name_of(event.event()) + ": " + move.message);
  if (move.phase == before.phase) return;
  if (move.phase == moves::kSucceeded) stage_.story.count(sort_of_switch(move));
  if (move.phase == moves::kFailed)
    return stage_.story.count(sort_of_switch(move) + " " + move.reason);
  if (stopped_) return;
  // A forced failover takes milliseconds, and a planned switch seconds.
  const uint64_t soon = one_in(2) ? 50 : 3000;
  if (move.is_active() && one_in(8))
    delays_.add(soon, [this, k = key_of(event.event())] { remove(k); });
  if (one_in(6))
    delays_.add(soon, [this, move] { reboot(one_in(2) ? move.source : move.target, 5000); });
  // The old machine boots with nobody to ask.
  if (move.has_ended() && one_in(5)) {
    unplug(move.source);
    reboot(move.source, 2000);
  }
}

void Switcher::plug(const std::string& node, bool is_plugged) {
  if (std::exchange(stage_.cluster.machine(node).plugged, is_plugged) == is_plugged) return;
  stage_.story.log("faults", (is_plugged ? "plug in " : "unplug ") + node);
  stage_.cluster.rewire(stage_.cluster.machine(node));
}

void Switcher::unplug(const std::string& node) {
  plug(node, false);
  delays_.add(15'000, [this, node] { plug(node, true); });
}

void Switcher::reboot(const std::string& node, uint64_t max_ms) {
  if (!stage_.cluster.process("kubelet-" + node).runs()) return;
  stage_.story.log("faults", "power-off " + node);
  stage_.story.count("aimed power-offs");
  stage_.cluster.power_off(stage_.cluster.machine(node));
  delays_.add(max_ms, [this, node] { stage_.cluster.power_on(stage_.cluster.machine(node)); });
}

std::string Switcher::unfinished() const {
  for (const Object& object : stage_.chronicle.all("volumemoves")) {
    if (const moves::Move move(object); !move.has_ended())
      return object.key().str() + " doesn't end: " + move.message;
  }
  for (const Object& object : stage_.chronicle.all("volumereverts")) {
    if (const snapshots::Revert revert(object); !revert.has_ended())
      return object.key().str() + " doesn't end: " + revert.message;
  }
  for (const Object& object : stage_.chronicle.all("volumestandbys")) {
    if (const standbys::Standby one(object); one.state.phase != standbys::Phase::kCurrent)
      return object.key().str() + " isn't Current: " + one.state.message;
  }
  return under_way_ > 0 ? "a request has no answer" : "";
}

// Runs each second after the faults. All have connected again after `kReconnected` of them.
void Switcher::finish(int seconds) {
  constexpr int kReconnected = 3, kAllEnded = 150;
  const std::string why = unfinished();
  if (why.empty() && seconds >= kReconnected) return void(--owed_);
  if (seconds > kAllEnded) return stage_.story.wrong("standbys", why);
  delays_.add_exactly(std::chrono::seconds(1), [this, seconds] { finish(seconds + 1); });
}

std::unique_ptr<User> make_switcher(Stage& stage, const Step& step) {
  return std::make_unique<Switcher>(stage, step);
}

}  // namespace kubus::sim
