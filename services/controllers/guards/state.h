// A Guard as typed fields, its allowed transitions, and its invariants. guards.fbs describes the
// fields. Times are Unix seconds, and 0 means that one isn't set. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/guards/standing.h"

namespace kubus::controllers::guard {

enum class State : uint8_t { kPending, kWatching, kReverting, kKept, kReverted, kFailed };

enum class Reason : uint8_t {
  kNone,
  // Why it reverts.
  kProblem,
  kNotConfirmed,
  // Why it keeps the changes.
  kNoProblem,
  kConfirmed,
  kNoChange,
  kDeleted,
  // Why it fails.
  kOtherCause,
  kUnproven,
  kSuperseded,
  kForbidden,
  kError,
};

enum class Wait : uint8_t {
  kNothing,
  kTime,
  kVerdict,
  kConfirmation,
  kLogin,
  kSuccessor,
  kDecision,  // by a person: it can no longer judge, but holds a canary
};

// What became of the requests after a revert.
enum class Recovery : uint8_t { kNotChecked, kChecking, kRepaired, kStillFailing, kUnproven };

struct Entry {
  std::string name = {};
  Revision revision = {};
  std::string note = {};
  friend bool operator==(const Entry&, const Entry&) = default;
};
inline constexpr size_t kMaxListed = 200;
// Does nothing if the list has the entry, or is full.
void add_entry(Entry entry, std::vector<Entry>* list);

// The fields that the controller writes.
struct GuardStatus {
  State state = State::kPending;
  Reason reason = Reason::kNone;
  Wait waits_for = Wait::kNothing;
  std::string successor, rule, message;
  int64_t end_time = 0;
  bool partial = false, only_claims_left = false;
  std::optional<Entry> problem;
  std::vector<Entry> watched, restarted, left, held;
  std::vector<std::string> sound_rules;
  Recovery recovery = Recovery::kNotChecked;

  bool has_ended() const { return state >= State::kKept; }
  // Enters Reverting or a final state, which ends all waiting and holding.
  void enter(State next, Reason why, std::string text, int64_t now);
  void wait_for(Wait what, std::string text);
  friend bool operator==(const GuardStatus&, const GuardStatus&) = default;
};

struct Guard {
  Object object;
  ObjectKey key;
  std::pair<std::string, bool> writer;  // the name, and whether it is an actor on the bus
  Revision first, last;                 // of its command; not set if that changed nothing
  int64_t created = 0, watch_seconds = 0, watch_until = 0;
  int64_t confirm_by = 0;  // 0 after a confirmation
  bool confirmed = false, deleted = false, canary = false;
  std::optional<int64_t> job_wait_seconds;
  GuardStatus status;
  std::optional<guards::GuardedRelease> release = {};  // if a standing guard has created it

  // Returns the revisions of the changes that it judges, in order.
  std::vector<uint64_t> revisions() const;
  bool covers(Revision revision) const;
  // Leaves out the name unless the usual roles let a reader of the Guard read the object.
  Entry entry_for(const ObjectKey& other, Revision revision, std::string note = "") const;
};

Guard read_guard(const Object& object);
// Returns a merge patch for the status.
boost::json::object patch_of(const GuardStatus& status);

// Whether `next` may follow `last`. Logs what it violates.
bool is_valid_step(bus::Log& log, const GuardStatus& last, const GuardStatus& next);

}  // namespace kubus::controllers::guard
