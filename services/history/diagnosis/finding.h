// What is wrong with one subject.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/object.h"
#include "services/history/diagnosis/report.h"

namespace kubus::diagnosis {

// If the Pods of a workload have several of these, the first is reported.
enum class Reason : uint8_t {
  kOutOfMemory,       // a container was killed for its memory
  kCrashing,          // a container ends again and again, or its program can't be started
  kImageUnavailable,  // the image can't be pulled, or its name is invalid
  kConfigMissing,     // a ConfigMap, a Secret or one of their keys
  kVolumeMissing,     // a claim, its volume or its StorageClass
  kCannotStart,       // any other obstacle on the node: sandbox, mount, security context
  kUnschedulable,
  kNodeLost,  // of a node, and of a workload with Pods on it
  kProbeFailing,
  kInitWaiting,  // an init container runs and doesn't end
  kPodFailed,    // a Pod has ended for good: it was evicted or rejected, or exited with an error
  kDeletionStuck,
  kQuotaExceeded,
  kPodsRefused,  // the API refuses the Pods for another reason than a quota
  kRolloutStuck,
  kJobFailed,
  kNoBackends,
  kNodeNotReady,
  kNodeFull,  // memory, disk or process IDs
  kCertificateExpiring,
  kCertificateExpired,
  kStoreFull,     // of the namespace kube-system
  kDrainBlocked,  // only in explanations: a cordon doesn't show that somebody drains the node
  kScalingLimited,
  kScalingFailed,
  kNotReady,      // of a custom object
  kBackupFailed,  // this and the next: of the ConfigMap with a machine's report
  kBackupOverdue,
  kBackupInconsistent,  // of a claim
  kRequestsFailing,     // this and the next three: of an Ingress or HTTPRoute
  kPagesMissing,
  kRequestsSlow,
  kNotServed,
  kSettingRefused,
  kCertificateFailed,  // of an Ingress or Gateway that requests one by ACME
  kNotDelivering,      // of a Subscription
  kCallsFailing,       // of the workload that makes the calls
  kVolumeAtRisk,       // of a claim in a pool
  kStandbyAtRisk,      // of the claim whose name the VolumeStandby has
  kFailoverNeeded,     // of that claim too
  kFailedOver,         // of an automatic VolumeMove, only for the controller of Problems
  kReverted,           // this and the next: of a Guard, only for the controller of Problems
  kGuardFailed,
  kPortConflict,  // of a node, an Ingress or a Gateway
  kNodeCloned,
  kHostConflict,  // of an Ingress or route that serves a host of another namespace
  kRestarted,     // a single crash, or a node's past absence; only for the controller of Problems
};
// In the order of requests::kSignals.
inline constexpr std::array kRequestReasons = {Reason::kRequestsFailing, Reason::kPagesMissing,
                                               Reason::kRequestsSlow};

// "OutOfMemory": the reason as Problems and JSON output name it.
std::string_view name_of(Reason reason);
// Whether the reason is one of those that alternate in a loop of restarts.
bool is_restart_reason(std::string_view name);

struct Finding {
  ObjectKey subject;
  Reason reason = Reason::kCrashing;
  // Sentences without a final period. They name no other object.
  std::string impact;     // "2 of 3 Pods have crashed 4 times"
  std::string remaining;  // "One old Pod still serves"; may be empty
  // Both without counters, as a Problem has them: "Some Pods crash. Old Pods still serve"
  std::string summary;
  int64_t start = 0;  // Unix seconds

  // The subject works at the moment, although that is no proof yet.
  bool is_recovering = false;

  // ---- Witnesses, for explanations. Each may be empty. Texts are not escaped. ----
  Object pod;  // the oldest Pod that has this reason
  std::string container;
  Object working_pod;  // the newest Pod of the workload that works
  // What the kubelet, scheduler or store reported: "exit code 1", "exceeded quota: team, …"
  std::string message;
  Report report;                     // the same as fields
  std::optional<ObjectKey> missing;  // doesn't exist, or lacks `missing_key`
  std::string missing_key;
  // Another object that is involved: the claim, quota, node, Job, or the workload of a Service.
  std::optional<ObjectKey> related;
  // It only follows from the finding of `related`, whose witnesses it has.
  bool consequence = false;

  void set_message(std::string text) {
    message = std::move(text);
    report = report_in(message);
  }
  // "2 of 3 Pods have crashed 4 times. One old Pod still serves"
  std::string text() const { return remaining.empty() ? impact : impact + ". " + remaining; }
};

}  // namespace kubus::diagnosis
