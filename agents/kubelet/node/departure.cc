#include "agents/kubelet/node/departure.h"

#include <algorithm>

namespace kubus::kubelet {
namespace {

using nodes::Shutdown;

// A store that acknowledges no write for this long has no majority. Once it has answered, it gets
// as long as the controllers, whose successor takes over within 7 seconds.
constexpr std::chrono::seconds kStoreAnswers{3}, kControllersAnswer{8}, kRenewDuringMove{1};
// For the proxies and Ingresses of all nodes to follow a change of endpoints.
constexpr std::chrono::seconds kEndpointsSpread{2};
constexpr std::chrono::seconds kDeletionsTake{3};

}  // namespace

Departure::Departure(bus::Ports ports, NodeAgent& node, const kit::Informer& pods,
                     std::function<void(const Object&)> on_release)
    : ports_(ports), node_(node), pods_(pods), on_release_(std::move(on_release)) {}

MoveProgress Departure::advance(int64_t seconds) {
  bus::Instant now = ports_.clock.now();
  if (phase_ == Phase::kIdle) began_ = now;
  if (Phase next = next_phase(seconds); next != phase_) enter(next);
  if (phase_ == Phase::kDone || phase_ == Phase::kWithoutControllers) return MoveProgress::kEnded;
  // Only a write shows that the store still has a majority.
  if (now >= renew_at_) {
    renew_at_ = now + kRenewDuringMove;
    node_.renew_lease();
  }
  return phase_ == Phase::kMoving ? MoveProgress::kMoving : MoveProgress::kPending;
}

Departure::Phase Departure::next_phase(int64_t seconds) const {
  bus::Instant now = ports_.clock.now();
  if (phase_ == Phase::kIdle)
    return ports_.bus.connected() ? Phase::kAsking : Phase::kWithoutControllers;
  if (phase_ == Phase::kDraining && (pods_.all().empty() || now - entered_ >= kEndpointsSpread))
    return Phase::kDone;
  if (phase_ != Phase::kAsking && phase_ != Phase::kMoving) return phase_;
  Shutdown answer = nodes::shutdown_of(node_.view({}).first);
  if (answer == Shutdown::kStoppingPods || now - began_ >= std::chrono::seconds(seconds))
    return Phase::kDraining;
  bus::Instant written = node_.lease_renewed();
  bool no_store =
      written < began_ ? now - began_ >= kStoreAnswers : now - written >= kControllersAnswer;
  bool no_answer = answer == Shutdown::kNone && now - began_ >= kControllersAnswer;
  if (no_store || no_answer || answer == Shutdown::kDeclined) return Phase::kWithoutControllers;
  return answer == Shutdown::kMovingPods || answer == Shutdown::kSwitching ? Phase::kMoving
                                                                           : phase_;
}

void Departure::enter(Phase phase) {
  phase_ = phase;
  entered_ = ports_.clock.now();
  bool waits = phase == Phase::kAsking || phase == Phase::kMoving;
  node_.announce(waits ? Shutdown::kMovingPods : Shutdown::kStoppingPods);
}

void Departure::cancel() {
  phase_ = Phase::kIdle;
  stopped_.reset();
  node_.announce(Shutdown::kNone);
}

bool Departure::holds(const kit::Informer::Change& change) {
  if (!change.before || !change.now.terminating()) return false;
  ObjectKey key = change.now.key();
  if (held_.contains(key)) return true;
  bool moves = phase_ == Phase::kAsking || phase_ == Phase::kMoving || phase_ == Phase::kDraining;
  if (!moves || change.before.terminating()) return false;
  held_[key] = ports_.clock.after(kEndpointsSpread, [this, key] { release(key); });
  return true;
}

void Departure::release(ObjectKey key) {
  held_.erase(key);
  if (Object pod = pods_.find(key.ns, key.name)) on_release_(pod);
}

bool Departure::awaits_deletions() {
  if (phase_ != Phase::kDone) return false;
  if (!stopped_) stopped_ = ports_.clock.now();
  return ports_.clock.now() - *stopped_ < kDeletionsTake &&
         std::ranges::any_of(pods_.all(), [](const auto& pod) { return pod.second.terminating(); });
}

}  // namespace kubus::kubelet
