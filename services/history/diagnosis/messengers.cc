// The findings of the objects that act for absent people: Subscriptions and Guards.
#include "schemas/guards/v1/guards_generated.h"
#include "schemas/subscriptions/v1/subscriptions_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::diagnosis {
namespace {

// A dead sender writes no status. For all but the controller, its Problem is the record.
Verdict check_sender(View& view, const Object& subscription) {
  constexpr const char* kImpact = "It sends nothing, because the cluster's sender doesn't run";
  std::optional<int64_t> since;
  if (auto* indexes = dynamic_cast<Indexes*>(&view)) {
    since = indexes->dead_sender(subscription);
  } else if (const Object problem = view.find(problem_key(subscription.key())).value_or(Object());
             problem && problem.field("spec.impact") == kImpact) {
    since = creation_of(problem);
  }
  if (!since) return {};
  Finding out = finding_of(subscription, Reason::kNotDelivering, kImpact, *since);
  out.message = kSenderAdvice;
  return out;
}

}  // namespace

Verdict check_subscription(View& view, const Object& subscription) {
  if (Verdict dead = check_sender(view, subscription)) return dead;
  // A target may restart. A Secret or a binding may be created a moment after the Subscription.
  constexpr int64_t kFailingSeconds = 60, kBlockedSeconds = 15;
  const auto* status = subscription.as<subscriptions::v1::Subscription>()->status();
  const auto* unready = condition_in(status, "Ready", "False");
  if (unready == nullptr) return {};
  const std::string_view state = text_of(status->state());
  const int64_t since = unready->last_transition_time().value_or(creation_of(subscription));
  if (!view.moment().lasted(since, state == "Failing" ? kFailingSeconds : kBlockedSeconds))
    return {};
  const char* impact = "Its messages don't reach the target";
  if (subscription.field("spec.target.type") == "Heartbeat")
    impact = "Its monitor gets no heartbeat";
  if (state == "Forbidden") impact = "It sends nothing, because a permission is missing";
  if (state == "Invalid") impact = "It sends nothing, because its Secret or a kind can't be used";
  Finding out = finding_of(subscription, Reason::kNotDelivering, impact, since);
  out.message = string_of(status->error());
  return out;
}

Verdict check_standing_guard(const Object& standing) {
  if (standing.field("status.state") != "Blocked") return {};
  Finding out =
      finding_of(standing, Reason::kGuardFailed, "It guards no release", creation_of(standing));
  out.message = standing.field("status.message").value_or("");
  return out;
}

Verdict check_guard(View& view, const Object& guard) {
  const auto* status = guard.as<guards::v1::Guard>()->status();
  if (status == nullptr) return {};
  const std::string_view state = text_of(status->state()), reason = text_of(status->reason());
  const bool failed = state == guards::kFailed && (reason == "Forbidden" || reason == "Error");
  // Nobody follows the Guard of a standing guard, so only an alert tells that a bad release stays.
  const bool leaves_fault = state == guards::kFailed && reason == "Problem" &&
                            guard.field("spec.release.standingGuard").value_or("") != "";
  const int64_t end = status->end_time().value_or(0);
  if ((state != guards::kReverted && !failed && !leaves_fault) ||
      view.moment().reached(end + kReportSeconds))
    return {};
  if (leaves_fault)
    return finding_of(guard, Reason::kGuardFailed, "A release fails, and it can't revert it", end);
  if (failed)
    return finding_of(guard, Reason::kGuardFailed, "It couldn't judge or revert a change", end);
  std::string impact = "It has reverted a change";
  const std::string_view culprit =
      text_of(get(status->problem(), &guards::v1::GuardedObject::name));
  if (reason == "NotConfirmed") {
    impact += ", because nobody confirmed it";
  } else if (!culprit.empty()) {
    impact += fmt::format(", because {} failed", culprit);
  }
  return finding_of(guard, Reason::kReverted, std::move(impact), end);
}

}  // namespace kubus::diagnosis
