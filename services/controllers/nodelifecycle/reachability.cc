#include "services/controllers/nodelifecycle/reachability.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

namespace kubus::controllers::nodelifecycle {
namespace {

using Millis = std::chrono::milliseconds;

// A late heartbeat only causes a probe.
constexpr Millis kOverdue = bus::kNodeHeartbeatInterval + Millis(200);
// Rounds count ticks instead of time, so a starved process waits longer and sends no less.
constexpr Millis kProbeTick{100};
constexpr int kResendTicks = 3, kBlockedTicks = 2, kMissedTicks = 6, kVerdictTicks = 12,
              kMaxTicks = 18;
// The pauses after an answer of a silent machine: in service, and out of service.
constexpr Millis kProbeAgain{900}, kProbeReturn{400};
// A kubelet that starts has this long from opening its port to its first heartbeat.
constexpr Millis kOpenFor{500};
// Tests of whether probes get through: the least interval, and the time for each machine.
constexpr Millis kTestInterval{2000}, kTestSpacing{50};
// After a fault of the bus or the network, machines don't return at the same moment.
constexpr Millis kHoldFor{5000};
// From the start of the first round in vain to the start of the last. After a cut of five seconds,
// ARP may need another one.
constexpr Millis kAwayAfter{7000};
// A round has up to seven sockets. That of a dead machine takes all its ticks, so machines that may
// have just died get more rounds: as many as may fail together.
constexpr size_t kMaxRounds = 64, kMaxSuspectRounds = 512;
constexpr size_t kOneFailureIn = 5;

}  // namespace

void Reachability::Machine::end_absence() {
  unanswered_since.reset();
  away = false;
}

bool Reachability::Machine::out() const {
  return verdict == Reach::kUndecided ? facts.marked : verdict == Reach::kUnreachable;
}

bool Reachability::Machine::silent(bus::Instant now) const {
  return (fast || out() || facts.given_up) && now - heard >= kOverdue;
}

bool Reachability::Machine::watched() const {
  if (!facts.given_up) return has_kubelet || out();
  // If a machine has sent heartbeats and answered no probe, its silence proves nothing.
  return !away && facts.is_real && (answers || !has_kubelet);
}

size_t Reachability::Census::limit() const {
  return std::max<size_t>(1, all / kOneFailureIn);
}

Reachability::Reachability(bus::Ports ports, Prober& prober, OnVerdict on_verdict)
    : ports_(ports), prober_(prober), on_verdict_(std::move(on_verdict)) {}

void Reachability::set_listening(bool listening) {
  timer_.reset();
  for (Machine& machine : machines_) {
    machine.round.reset();
    machine.end_absence();
    machine.verdict = Reach::kUndecided;
  }
  held_until_ = ports_.clock.now() + kHoldFor;
  if (listening) on_tick_timeout();
}

void Reachability::put(std::string_view node, Facts facts) {
  auto [at, fresh] = numbers_.try_emplace(std::string(node), machines_.size());
  Machine& machine = fresh ? machines_.emplace_back() : machines_[at->second];
  if (fresh) {
    machine.name = node;
    machine.heard = machine.reached = ports_.clock.now();
  }
  if (facts.target != machine.facts.target) {
    machine.answers = false;
    // The network agent learns the way into the tunnel at the same moment. A test before it has
    // set the route would leave by the default route.
    machine.probed = facts.in_tunnel_range ? std::optional(ports_.clock.now()) : std::nullopt;
    machine.round.reset();
  }
  if (facts.given_up && !machine.facts.given_up) machine.end_absence();
  machine.facts = std::move(facts);
}

void Reachability::erase(std::string_view node) {
  auto entry = numbers_.extract(std::string(node));
  if (entry.empty()) return;
  if (entry.mapped() + 1 < machines_.size()) {
    numbers_[machines_.back().name] = entry.mapped();
    machines_[entry.mapped()] = std::move(machines_.back());
  }
  machines_.pop_back();
}

void Reachability::heard(std::string_view node, bus::NodeHeartbeat heartbeat) {
  auto at = numbers_.find(std::string(node));
  if (at == numbers_.end()) return;
  Machine& machine = machines_[at->second];
  machine.heard = machine.reached = ports_.clock.now();
  machine.has_kubelet = true;
  machine.fast = heartbeat != bus::NodeHeartbeat::kOfOlderRelease;
  machine.stopped = heartbeat == bus::NodeHeartbeat::kStopping;
  machine.starting = heartbeat == bus::NodeHeartbeat::kStarting || machine.stopped;
  machine.end_absence();
  machine.missed = false;
  machine.open_since.reset();
  if (machine.round && machine.round->after_silence) machine.round.reset();
  if (machine.round && machine.round->ticks >= kBlockedTicks) machine.answers = false;
  if (!machine.starting) decide(machine, Reach::kReachable);
}

Reach Reachability::verdict(std::string_view node) const {
  auto at = numbers_.find(std::string(node));
  return at == numbers_.end() ? Reach::kUndecided : machines_[at->second].verdict;
}

bool Reachability::is_silent(std::string_view node) const {
  auto at = numbers_.find(std::string(node));
  return at != numbers_.end() && machines_[at->second].silent(ports_.clock.now());
}

bool Reachability::has_stopped(std::string_view node) const {
  auto at = numbers_.find(std::string(node));
  return at != numbers_.end() && machines_[at->second].stopped;
}

bool Reachability::stays_away(std::string_view node) const {
  auto at = numbers_.find(std::string(node));
  return at != numbers_.end() && machines_[at->second].away;
}

void Reachability::decide(Machine& machine, Reach verdict) {
  if (std::exchange(machine.verdict, verdict) != verdict) on_verdict_(machine.name);
}

// ---- probes ----

void Reachability::on_tick_timeout() {
  bus::Instant now = ports_.clock.now();
  for (Machine& machine : machines_) {
    if (machine.round) collect(machine, now);
  }
  Census census = take_census(now);
  if (census.missed > census.limit()) hold(now);
  for (Machine& machine : machines_) {
    if (machine.round) advance(machine, census, now);
  }
  timer_ = ports_.clock.after(start_rounds(census, now), [this] { on_tick_timeout(); });
}

void Reachability::collect(Machine& machine, bus::Instant now) {
  Round& round = *machine.round;
  ProbeResult result = round.probe->result();
  if (result != ProbeResult::kNothing) {
    machine.round.reset();
    machine.probed = now;
    if (result != ProbeResult::kNotSent) on_answer(machine, result, now);
    return;
  }
  if (!round.after_silence && machine.silent(now)) return machine.round.reset();
  if (++round.ticks < kMissedTicks || now - machine.reached < kOverdue) return;
  machine.missed = true;
  machine.open_since.reset();
  // Another leader may find it unreachable, and that must not be reverted without a sign of life.
  if (machine.verdict == Reach::kReachable) machine.verdict = Reach::kUndecided;
}

// A machine whose cable is back answers long before TCP repeats its kubelet's heartbeats. One that
// has rebooted answers too, but its Pods don't run: its port is closed, or its kubelet says so.
void Reachability::on_answer(Machine& machine, ProbeResult result, bus::Instant now) {
  machine.reached = now;
  machine.answers = true;
  machine.missed = machine.warned = false;
  machine.end_absence();
  // Kubelets of earlier releases don't announce their end.
  if (result == ProbeResult::kPortClosed && machine.silent(now)) machine.stopped = true;
  if (!machine.out() || machine.facts.given_up) return;
  if (result == ProbeResult::kPortClosed) machine.starting = true;
  if (result != ProbeResult::kPortOpen || machine.starting) return;
  if (!machine.open_since) machine.open_since = now;
  if (now - *machine.open_since >= kOpenFor) decide(machine, Reach::kReachable);
}

Reachability::Census Reachability::take_census(bus::Instant now) const {
  Census census;
  for (const Machine& machine : machines_) {
    if (machine.facts.given_up) ++census.given_up;
    if (machine.facts.given_up || !(machine.fast || machine.answers || machine.out())) continue;
    ++census.all;
    if (machine.out()) {
      ++census.out;
      continue;
    }
    if (now - machine.reached >= kOverdue) ++census.unconfirmed;
    if (machine.missed) ++census.missed;
  }
  return census;
}

void Reachability::advance(Machine& machine, const Census& census, bus::Instant now) {
  Round& round = *machine.round;
  if (machine.facts.given_up && round.ticks >= kVerdictTicks)
    return end_late_round(machine, census, now);
  bool suspect = round.after_silence && machine.answers && !machine.out() && now >= held_until_;
  bool few =
      census.unconfirmed <= census.limit() && 2 * (census.out + census.unconfirmed) <= census.all;
  // Other machines get some more time to answer.
  if (round.ticks < (suspect && !few ? kMaxTicks : kVerdictTicks)) {
    if (round.ticks % kResendTicks != 0) return;
    round.sent = now;
    return round.probe->send();
  }
  // Probes from before a pause of this process say nothing about the present.
  if (suspect && now - round.sent > kOverdue && !std::exchange(round.is_prolonged, true)) {
    round.ticks -= kResendTicks;
    return round.probe->send();
  }
  if (suspect) few ? decide(machine, Reach::kUnreachable) : hold(now);
  if (round.after_silence) extend_absence(machine, few && now >= held_until_);
  bool blocked = !round.after_silence && machine.fast && !machine.answers;
  if (blocked && !std::exchange(machine.warned, true)) {
    ports_.log.warn("node " + machine.name + " answers neither pings nor on " +
                    machine.facts.target.address + " port " +
                    std::to_string(machine.facts.target.port) +
                    ": if it fails, Services use its Pods until it is NotReady; check firewalls");
  }
  machine.round.reset();
  machine.probed = now;
}

// The Pods of a node that is NotReady serve nobody, so a wrong verdict costs little. But if most
// machines are silent, this process is probably the one that is cut off.
void Reachability::end_late_round(Machine& machine, const Census& census, bus::Instant now) {
  const size_t absent = census.given_up + census.out + census.unconfirmed;
  const bool most_work = 2 * absent <= census.given_up + census.all && now >= held_until_;
  if (machine.round->after_silence && machine.watched()) extend_absence(machine, most_work);
  if (machine.away) decide(machine, Reach::kUnreachable);
  machine.round.reset();
  machine.probed = now;
}

// `is_exception`: few other machines are silent.
void Reachability::extend_absence(Machine& machine, bool is_exception) {
  bus::Instant began = machine.round->began;
  if (!machine.unanswered_since) machine.unanswered_since = began;
  bool away = is_exception && (machine.out() || machine.facts.given_up) &&
              began - *machine.unanswered_since >= kAwayAfter;
  if (!std::exchange(machine.away, away) && away) on_verdict_(machine.name);
}

void Reachability::hold(bus::Instant now) {
  if (now >= held_until_)
    ports_.log.warn("too many nodes don't answer: their Pods stay in service until NotReady");
  held_until_ = now + kHoldFor;
}

std::optional<bus::Instant> Reachability::next_probe(const Machine& machine,
                                                     const Census& census) const {
  if (!machine.watched() || machine.facts.target.address.empty() || machines_.size() < 2)
    return std::nullopt;
  bus::Duration interval = std::max(kTestInterval, kTestSpacing * std::ssize(machines_));
  bus::Instant test = machine.probed ? *machine.probed + interval : machine.heard;
  if (machine.facts.given_up) return test;
  bus::Instant again = machine.reached + (machine.out() ? kProbeReturn : kProbeAgain);
  if (machine.fast || machine.out())
    return std::min(test, std::max(again, machine.heard + kOverdue));
  // Only a probe shows in time whether the node of an older kubelet is cut off, too.
  return census.missed > 0 && machine.answers ? std::min(test, again) : test;
}

bus::Duration Reachability::start_rounds(const Census& census, bus::Instant now) {
  // Suspects have rounds of their own, so they don't delay the return of other machines.
  struct Lot {
    size_t limit, running = 0;
    std::vector<Machine*> due = {};
  };
  Lot suspects{std::clamp(census.limit(), kMaxRounds, kMaxSuspectRounds)}, others{kMaxRounds};
  bus::Duration wait = kOverdue;
  for (Machine& machine : machines_) {
    const bool is_suspect = machine.silent(now) && !machine.out() && !machine.facts.given_up;
    Lot& lot = is_suspect ? suspects : others;
    if (machine.round) {
      ++lot.running;
    } else if (auto next = next_probe(machine, census); next && *next <= now) {
      lot.due.push_back(&machine);
    } else if (next) {
      wait = std::min(wait, *next - now);
    }
  }
  // Among silent machines, those whose heartbeat is only late come last.
  auto rank = [now](const Machine* m) {
    bool silent = m->silent(now);
    return std::tuple(!silent, silent ? std::max(m->probed, std::optional(m->heard)) : m->probed,
                      m);
  };
  for (Lot* lot : {&suspects, &others}) {
    size_t room = lot->limit - std::min(lot->limit, lot->running);
    std::span first(lot->due.data(), std::min({lot->due.size(), room, kMaxRounds}));
    std::ranges::partial_sort(lot->due, lot->due.begin() + std::ssize(first), {}, rank);
    for (Machine* machine : first) {
      machine->round = Round{prober_.open(machine->facts.target), machine->silent(now), now};
      machine->round->probe->send();
    }
    if (lot->running + first.size() > 0) wait = kProbeTick;
  }
  return std::max<bus::Duration>(wait, kProbeTick);
}

}  // namespace kubus::controllers::nodelifecycle
