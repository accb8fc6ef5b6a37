// The executor in a replicated store: what it does as leader, as follower and without a majority.
#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/majority.h"
#include "services/store/audit/access_log.h"
#include "services/store/custom/definitions.h"
#include "services/store/executor/executor.h"
#include "services/store/operation/access.h"

namespace kubus::store {
namespace {

using wire::kNoMajority;

// Followers keep no audit, so they get only requests that are always permitted, and need no record.
bool is_own_history_read(const Incoming& incoming, const AccessLog* accesses) {
  const auto& operations = *incoming.request->operations();
  wire::Verb verb = operations.Get(0)->verb();
  if (accesses != nullptr && accesses->records() && operations.Get(0)->with_secrets()) return false;
  return incoming.actor == "admin" && incoming.identity() == nullptr && operations.size() == 1 &&
         (verb == wire::Verb::Archive || verb == wire::Verb::History || verb == wire::Verb::Trace);
}

// A feed that is ahead of the answer would take the store for a restored one, and start again.
bool follows_beyond(const wire::Request& request, Revision revision) {
  return std::any_of(
      request.operations()->begin(), request.operations()->end(), [&](const wire::Operation* op) {
        return op->verb() == wire::Verb::EventsAfter && op->after() > revision.value();
      });
}

}  // namespace

void Executor::set_duty(Duty duty) {
  duty_ = duty;
  lease_ = {};
  while (queues_.take()) continue;
  parked_.clear();
  env_.lookups.clear();
  env_.quotas = {};
  env_.definitions = std::make_shared<Definitions>();
  admission_.invalidate();
  replier_.set_warning(
      duty == Duty::kNoMajority ? std::string(kNoMajority) + "; this may be out of date" : "");
}

void Executor::set_lease(bus::Instant until) {
  bool expired = !has_lease();
  lease_ = until;
  if (expired) wake();
}

Following Executor::following() {
  auto change = [this](const schema::KindInfo& kind, Revision revision) {
    env_.roles.on_write(kind, revision);
    if (configures_admission(kind)) admission_.invalidate();
    env_.lookups.clear();
  };
  auto note = [this](const Payload& refusals, int64_t time_ns) {
    if (bus::Duration(env_.ports.clock.wall_ns() - time_ns) < options_.remember_refusals)
      refusals_.note_encoded(refusals.view(), env_.ports.clock.now());
  };
  return {change, note};
}

bool Executor::is_for_another(const Incoming& incoming) {
  if (duty_ == Duty::kLead) {
    return pass_on_ && is_own_history_read(incoming, env_.accesses) &&
           needed_revision(*incoming.request) <= env_.state.committed().revision() &&
           pass_on_(incoming);
  }
  // Components must not act on a state that may be out of date.
  bool from_people = incoming.actor == "admin" || incoming.actor == "gateway";
  // The exception: the alarm about the missing majority reads its recipients, in dry runs.
  bool for_alarm = incoming.actor == "subscriptions" && incoming.request->dry_run();
  if ((from_people || for_alarm) && !has_write(*incoming.request, env_.ports.kinds) &&
      !follows_beyond(*incoming.request, env_.state.committed().revision()))
    return false;
  if (duty_ == Duty::kNoMajority)
    replier_.refuse(incoming.reply_to, incoming.id(), Error(Code::kUnavailable, kNoMajority));
  return true;
}

}  // namespace kubus::store
