// What a Guard does next. Times are Unix seconds. Pure.
#pragma once

#include <optional>
#include <set>

#include "services/controllers/guards/state.h"
#include "services/controllers/guards/succession.h"
#include "services/history/verdict/aftermath.h"

namespace kubus::controllers::guard {

// The new state is the action. With Reverting the round reverts, and with Kept it also deletes the
// data that the command has pruned.
struct Decision {
  GuardStatus status;
  int64_t next_round = 0;            // of a Guard that goes on
  std::string because = {};          // why it reverts, in more detail than the status has
  std::set<ObjectKey> failing = {};  // the workloads of a bad verdict
  std::set<ObjectKey> only = {};     // as in ExemptionInput
};

struct Circumstances {
  int64_t now = 0;
  int64_t polled_at = 0;  // when this process last had a verdict for the Guard
  bool restored = false;  // the cluster was restored from a backup since the command
};

// Returns nullopt if the Guard needs its command: to begin, to judge or to revert.
std::optional<Decision> decide_without_command(const Guard& guard, const Circumstances& at);
// Returns nullopt if the Guard needs a verdict.
std::optional<Decision> decide_without_verdict(const Guard& guard, int64_t now);
// Returns nullopt if the round is to be repeated.
std::optional<Decision> decide_after_error(const Guard& guard, const Error& error, int64_t now);

int64_t end_of_watch(const Guard& guard, const Succession& later, int64_t leading_since);

struct Observation {
  int64_t now = 0, until = 0;  // see end_of_watch()
  verdict::Verdict verdict;
  Entry subject;                   // of the verdict
  std::set<ObjectKey> passed;      // the held Deployments whose canaries have passed
  bool undone = false;             // somebody has taken the command back
  bool replaced_unproven = false;  // see verdict::was_replaced_unproven()
};
Decision decide(const Guard& guard, const Succession& later, const Observation& seen);

// What a Guard sees after its revert.
struct Aftermath {
  int64_t now = 0;
  int64_t returned_at =
      0;  // since when the reverted workloads have been rolled out; 0: they aren't
  std::optional<verdict::SiteHealth> site = {};  // not set: it can no longer check
  bool lacks_snapshot = false;                   // of data that the command may have changed
};
// For a Guard whose recovery is kChecking.
Decision decide_recovery(const Guard& guard, const Aftermath& seen);

ObjectKey held_deployment(const Guard& guard, const Entry& held);

}  // namespace kubus::controllers::guard
