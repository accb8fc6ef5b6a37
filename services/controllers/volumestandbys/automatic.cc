#include "services/controllers/volumestandbys/automatic.h"

#include "services/controllers/values.h"

namespace kubus::controllers::volumestandbys {
namespace {

using standbys::Automatic;

constexpr int64_t kBetweenFailoversSeconds = 600, kAfterFailureSeconds = 10,
                  kAwaitLivingSourceSeconds = 60;

std::string why_without_lease(const standbys::Standby& standby, const Evidence& evidence,
                              const AutomaticFindings& found) {
  if (!found.is_target_heard) return "node " + standby.target + " is silent";
  if (!standby.state.has_copy()) return "the standby has no copy yet";
  if (!found.is_source_heard)
    return "node " + standby.source + " is silent, and had no lease, so it may have later writes";
  if (evidence.source && !evidence.source->fence_error.empty())
    return "the Pods can't be fenced: " + evidence.source->fence_error;
  return "node " + standby.source + " runs without a lease until a round is quick enough";
}

// Returns "" if the last automatic failover is long enough ago.
std::string wait_after_last(const AutomaticFindings& found, int64_t now) {
  const int64_t next = found.succeeded_at + kBetweenFailoversSeconds;
  if (now >= next) return "";
  return "the last automatic failover was recent, so the next waits until " + time_text(next);
}

// Returns why the failover doesn't begin, although the lease has ended.
std::string why_not_now(const standbys::Standby& standby, const Evidence& evidence,
                        const AutomaticFindings& found, int64_t now) {
  if (found.fails_over) return "failing over";
  // Its disk may only be busy, and then it asks for a waiver.
  const bool may_recover = found.is_source_heard && evidence.source &&
                           !evidence.source->has_pool_failed && !evidence.source->is_outdated;
  if (may_recover && found.seconds_since_lease < kAwaitLivingSourceSeconds)
    return "node " + standby.source + " still answers, and gets a minute to recover";
  if (!found.obstacle.empty()) return found.obstacle;
  if (std::string wait = wait_after_last(found, now); !wait.empty()) return wait;
  if (now < found.failed_at + kAfterFailureSeconds)
    return "the last attempt failed: " + found.failure;
  return "";
}

}  // namespace

AutomaticDecision decide_automatic(const standbys::Standby& standby, const Evidence& evidence,
                                   const AutomaticFindings& found, int64_t now) {
  if (!standby.is_automatic)
    return {found.refusal.empty() ? Automatic::kOff : Automatic::kRefused, found.refusal};
  const bool counts = evidence.target && found.is_target_heard && !standby.is_alone;
  const standbys::Lease lease = counts ? evidence.target->lease : standbys::Lease::kNone;
  if (lease == standbys::Lease::kNone)
    return {Automatic::kSuspended, why_without_lease(standby, evidence, found)};
  if (!found.revert.empty())
    return {Automatic::kSuspended, "the copy may lack volumerevert/" + found.revert};
  if (lease == standbys::Lease::kHeld) {
    if (!found.obstacle.empty()) return {Automatic::kSuspended, found.obstacle};
    return {Automatic::kArmed, wait_after_last(found, now)};
  }
  const std::string why = why_not_now(standby, evidence, found, now);
  return {Automatic::kDue, why.empty() ? "failing over" : why, why.empty()};
}

}  // namespace kubus::controllers::volumestandbys
