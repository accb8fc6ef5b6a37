#include "agents/machine/members/route_watch.h"

#include "agents/machine/members/messages.h"
#include "bus/member_subjects.h"

namespace kubus::machine {
namespace {

// Four statuses of a member, and less than a server waits before it dials a closed route.
constexpr auto kLeaderSilence = std::chrono::milliseconds(800);
constexpr auto kProbeInterval = std::chrono::milliseconds(100);
// An answer within so many probes shows no cut, or one that the retransmission after 1.4 s has
// bridged. They are counted, because elapsed time would include this process's own stalls.
constexpr size_t kPromptProbes = 6;
constexpr size_t kOpenProbes = 8;
static_assert(kOpenProbes > kPromptProbes);
// A machine that has answered is probed again in the next round: its server logs each probe.
constexpr int kProbesPerRound = 30;
constexpr auto kAfterRestart = std::chrono::seconds(2);
constexpr auto kLinkWait = std::chrono::seconds(1);

}  // namespace

RouteWatch::RouteWatch(bus::Ports ports, const ClusterName& cluster, RouteWatchEdges edges)
    : ports_(ports), subjects_(cluster), edges_(std::move(edges)) {
  statuses_ = ports_.bus.subscribe(bus::member_statuses(subjects_),
                                   [this](const bus::Message& m) { on_status(m); });
  // The clients of this machine's server for nodes don't notice a restart of its main server.
  states_ = ports_.bus.watch_state([this](bus::BusState state) {
    if (state != bus::BusState::kConnected || !std::exchange(was_connected_, true)) return;
    missed_heads_ = lost_requests_ = true;
    // Their requests are lost until that server has linked again.
    link_timer_ = ports_.clock.after(kLinkWait, [this] { missed_heads_ = lost_requests_ = true; });
  });
  await_leader(kLeaderSilence);
}

void RouteWatch::on_status(const bus::Message& message) {
  auto status = decode_member_status(message.payload.view());
  if (!status) return;
  heard_[status->name] = ports_.clock.now();
  targets_.erase(status->name);
  if (status->role != wire::MemberRole::Leader) return;
  await_leader(kLeaderSilence);
  // Not after mere silence: it may come from overload, which repeated requests would add to.
  if (std::exchange(lost_requests_, false)) ports_.bus.publish(bus::new_leader(subjects_), {});
  if (std::exchange(missed_heads_, false)) ports_.bus.publish(bus::member_returned(subjects_), {});
}

void RouteWatch::await_leader(bus::Duration patience) {
  targets_.clear();
  timer_ = ports_.clock.after(patience, [this] { begin_round(); });
}

void RouteWatch::begin_round() {
  missed_heads_ = true;
  bus::Instant now = ports_.clock.now();
  std::erase_if(heard_, [&](const auto& member) { return now - member.second >= kLeaderSilence; });
  std::map<std::string, Target> earlier = std::exchange(targets_, {});
  for (const PlaneMachine& machine : edges_.other_machines()) {
    if (heard_.contains(machine.name)) continue;
    targets_.insert(earlier.extract(machine.name));
    targets_.try_emplace(machine.name, Target{machine});
  }
  send_probes(kProbesPerRound);
}

// TCP would repeat a probe only after a second.
void RouteWatch::send_probes(int times) {
  timer_ = ports_.clock.after(
      kProbeInterval, [this, times] { times > 1 ? send_probes(times - 1) : begin_round(); });
  for (auto& [name, target] : targets_) {
    if (target.probes.size() == kOpenProbes) target.probes.pop_front();
    target.probes.push_back(edges_.probe(
        target.machine, [this, name = name](bool accepted) { on_answer(name, accepted); }));
  }
}

void RouteWatch::on_answer(const std::string& name, bool accepted) {
  auto target = targets_.extract(name);
  // After a refusal the other server is starting, and dials by itself.
  if (!target || !accepted || target.mapped().probes.size() <= kPromptProbes) return;
  ports_.log.info(name + " is reachable again; restarting the bus server to renew its routes");
  await_leader(kAfterRestart);
  edges_.restart_bus();
}

}  // namespace kubus::machine
