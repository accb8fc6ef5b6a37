// The diagnosis of each family of kinds, and what they share. Internal to this folder.
#pragma once

#include <fmt/format.h>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/health.h"

namespace kubus::diagnosis {

// Messages of a PodState that lead to other objects.
inline constexpr const char* kOnLostNode = "its node isn't ready";
inline constexpr const char* kNotStarted = "its node hasn't started it";
inline constexpr const char* kStartupFails = "the startup probe fails";
inline constexpr const char* kReadinessFails = "the readiness probe fails";
inline constexpr const char* kNotPlaced = " hasn't placed it";  // follows the scheduler's name
inline constexpr const char* kBeingCreated = "the container is still being created";
// The message if the sender of Subscriptions is silent.
inline constexpr const char* kSenderAdvice =
    "see `kubus doctor` and logs/subscriptions.log on the control plane";
// Begins the impact of FailoverNeeded, unless the node is still ready.
inline constexpr const char* kSourceIsDown = "Its node is down";

using Verdict = std::optional<Finding>;

// How long the end of an object may be overdue.
inline constexpr int64_t kDeletionSeconds = 60;
// How long a restart is reported, so that a new leader of the controllers still finds it.
inline constexpr int64_t kRestartSeconds = 60;
// How long a single occurrence is reported. Alertmanager by default waits 30 s before it passes an
// alert on.
inline constexpr int64_t kReportSeconds = 60;
// How long an object may wait for another that is created with it, or for room.
inline constexpr int64_t kOrderSeconds = 3;

// A Pod, or a kind that creates Pods.
bool is_workload(const schema::KindInfo& kind);
Verdict check_workload(View& view, const Object& workload);
Verdict check_crashes(View& view, const Object& workload);      // single ones
Health health_of_workload(View& view, const Object& workload);  // not for a CronJob
Verdict check_claim(View& view, const Object& claim);
// Names the claim, if one keeps the finding's Pod from starting.
void blame_claims(View& view, Finding* finding);
// `consequences`: also if the finding only follows from that of another subject.
Verdict check_service(View& view, const Object& service, bool consequences);
Verdict check_ingress(View& view, const Object& ingress, bool consequences);
// For a route, a Gateway or a BackendTLSPolicy. Includes check_ingress().
Verdict check_route(View& view, const Object& route, bool consequences);
// For an Ingress or a Gateway.
Verdict check_acme(View& view, const Object& requester);
Verdict check_node(View& view, const Object& node);
Verdict check_absence(View& view, const Object& node);
Verdict check_ports_of_node(const Object& node);
// For an Ingress or a Gateway.
Verdict check_ports_of_site(View& view, const Object& subject);
Verdict check_store(View& view, const Object& ns);
Verdict check_backups(View& view, const Object& report);
Verdict check_claim_backup(const Object& claim);
// For a VolumeStandby, or the claim with its name.
Verdict check_standby(View& view, const Object& subject);
Verdict check_failover(View& view, const Object& move);
Health health_of_standby(View& view, const Object& claim);
Health health_of_source(View& view, const Object& claim);
Verdict check_settings(const Object& object);
Verdict check_autoscaler(View& view, const Object& autoscaler);
Verdict check_certificate(View& view, const Object& holder);
Verdict check_subscription(View& view, const Object& subscription);
Verdict check_standing_guard(const Object& standing);
Verdict check_guard(View& view, const Object& guard);
Verdict check_custom(View& view, const Object& object);
Verdict check_deletion(View& view, const Object& object);

// Returns a finding whose impact has no counter.
Finding finding_of(const Object& subject, Reason reason, std::string impact, int64_t start);
// Returns when the finding began, as exactly as the view knows.
int64_t start_of(View& view, const Object& subject, const Finding& finding);
int64_t creation_of(const Object& object);
// Returns when the object was last written, as its managed fields record it.
int64_t last_write_of(const Object& object);
// Returns the object's controller, if that is a workload which exists; else an empty Object.
Object owner_of(View& view, const Object& object);
// Returns the text between `before` and the next `after`; "" if there is none.
std::string between(std::string_view text, std::string_view before, std::string_view after);

struct Warning {
  std::string message;
  int64_t first = 0, last = 0;
};
// Returns the latest Event with this reason whose message contains `words`.
std::optional<Warning> latest_warning(View& view, const Object& about, std::string_view reason,
                                      std::string_view words = "");

// Returns the condition of that type if it has that status; else null.
template <class Holder>
auto condition_in(const Holder* holder, std::string_view type, std::string_view status)
    -> decltype(holder->conditions()->Get(0)) {
  for (const auto* condition : Elements(get(holder, &Holder::conditions))) {
    if (text_of(condition->type()) == type && text_of(condition->status()) == status)
      return condition;
  }
  return nullptr;
}

}  // namespace kubus::diagnosis
