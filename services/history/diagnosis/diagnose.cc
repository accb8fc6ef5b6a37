#include "services/history/diagnosis/diagnose.h"

#include <algorithm>

#include "schemas/core/v1/event_generated.h"
#include "schemas/lib/builtin_view.h"
#include "schemas/lib/object_meta.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"
#include "services/history/diagnosis/traffic.h"

namespace kubus::diagnosis {
namespace {

// No state has the calls. For all but the controller, its Problem is their record.
Verdict check_calls(View& view, const Object& workload) {
  auto* indexes = dynamic_cast<Indexes*>(&view);
  const auto since =
      indexes
          ? indexes->failing_calls(workload)
          : failing_calls_in(view.find(problem_key(workload.key())).value_or(Object()), workload);
  if (!since) return {};
  return finding_of(workload, Reason::kCallsFailing, "Calls that its Pods make keep failing",
                    *since);
}

Verdict check_kind(View& view, const Object& subject, bool consequences) {
  if (schema::has_older_definition(subject.kind())) {
    const Object typed = builtin_view(subject);
    return typed ? check_kind(view, typed, consequences) : Verdict();
  }
  std::string_view kind = subject.kind().builtin_name();
  if (kind == "Pod") return check_workload(view, subject);
  if (subject.terminating()) return check_deletion(view, subject);
  if (kind == "Deployment" || kind == "StatefulSet" || kind == "DaemonSet") {
    Verdict of_pods = check_workload(view, subject);
    return of_pods ? of_pods : check_calls(view, subject);
  }
  if (is_workload(subject.kind())) return check_workload(view, subject);
  if (is_custom(subject.kind())) return check_custom(view, subject);
  if (kind == "VolumeStandby" && consequences) return check_standby(view, subject);
  if (std::ranges::count(subject_kinds(), subject.kind().number, &schema::KindInfo::number) == 0)
    return {};
  if (kind == "NetworkPolicy") return check_rules(view, subject);
  if (kind == "Service") {
    Verdict refused = check_rules(view, subject);
    return refused ? refused : check_service(view, subject, consequences);
  }
  if (requests::is_route(subject.kind().resource) || kind == "Gateway" ||
      kind == "BackendTLSPolicy")
    return check_route(view, subject, consequences);
  if (kind == "PersistentVolumeClaim") {
    Verdict of_standby = check_standby(view, subject);
    if (of_standby && of_standby->reason == Reason::kFailoverNeeded) return of_standby;
    Verdict of_volume = check_claim(view, subject);
    if (!of_volume) of_volume = std::move(of_standby);
    return of_volume ? of_volume : check_claim_backup(subject);
  }
  if (kind == "ClusterSettings") return check_settings(subject);
  if (kind == "Subscription") return check_subscription(view, subject);
  if (kind == "Node") {
    Verdict of_health = check_node(view, subject);
    return of_health ? of_health : check_ports_of_node(subject);
  }
  if (kind == "Namespace") return check_store(view, subject);
  if (kind == "HorizontalPodAutoscaler") return check_autoscaler(view, subject);
  if (kind == "ConfigMap" && backups::is_report(subject)) return check_backups(view, subject);
  if (kind == "Secret" || kind == "ConfigMap" || kind == "NodeCredential")
    return check_certificate(view, subject);
  return {};
}

Verdict completed(View& view, const Object& subject, Verdict finding) {
  if (!finding) return {};
  finding->start = start_of(view, subject, *finding);
  finding->report = report_in(finding->message);
  return finding;
}

// Returns the kind of the object's controller, if the object counts as a part of it.
const schema::KindInfo* whole_kind(const Object& object) {
  const auto* owner = controller_reference(object);
  if (!owner || !is_workload(object.kind())) return nullptr;
  const auto* kind = schema::builtin_registry().by_api_version(text_of(owner->api_version()),
                                                               text_of(owner->kind()));
  if (!kind || !is_workload(*kind)) return nullptr;
  std::string_view part = kind->builtin_name() == "Deployment" ? "ReplicaSet"
                          : kind->builtin_name() == "CronJob"  ? "Job"
                          : kind->builtin_name() == "Pod"      ? ""
                                                               : "Pod";
  return object.kind().kind == part ? kind : nullptr;
}

}  // namespace

std::string_view name_of(Reason reason) {
  static constexpr std::string_view kNames[] = {
      "OutOfMemory",        "Crashing",        "ImageUnavailable",  "ConfigMissing",
      "VolumeMissing",      "CannotStart",     "Unschedulable",     "NodeLost",
      "ProbeFailing",       "InitWaiting",     "PodFailed",         "DeletionStuck",
      "QuotaExceeded",      "PodsRefused",     "RolloutStuck",      "JobFailed",
      "NoBackends",         "NodeNotReady",    "NodeFull",          "CertificateExpiring",
      "CertificateExpired", "StoreFull",       "DrainBlocked",      "ScalingLimited",
      "ScalingFailed",      "NotReady",        "BackupFailed",      "BackupOverdue",
      "BackupInconsistent", "RequestsFailing", "PagesMissing",      "RequestsSlow",
      "NotServed",          "SettingRefused",  "CertificateFailed", "NotDelivering",
      "CallsFailing",       "VolumeAtRisk",    "StandbyAtRisk",     "FailoverNeeded",
      "FailedOver",         "Reverted",        "GuardFailed",       "PortConflict",
      "NodeCloned",         "HostConflict",    "Restarted"};
  static_assert(std::size(kNames) == static_cast<size_t>(Reason::kRestarted) + 1);
  return kNames[static_cast<size_t>(reason)];
}

bool is_restart_reason(std::string_view name) {
  return name == name_of(Reason::kCrashing) || name == name_of(Reason::kOutOfMemory) ||
         name == name_of(Reason::kProbeFailing) || name == name_of(Reason::kPodFailed);
}

Finding finding_of(const Object& subject, Reason reason, std::string impact, int64_t start) {
  Finding out;
  out.subject = subject.key();
  out.reason = reason;
  out.summary = out.impact = std::move(impact);
  out.start = start;
  return out;
}

// A state shows only the latest of many crashes, and not when a missing object was deleted. The
// Problem has the right time.
int64_t start_of(View& view, const Object& subject, const Finding& finding) {
  int64_t start = finding.start;
  auto* indexes = dynamic_cast<Indexes*>(&view);
  if (indexes && finding.missing) start = std::max(start, indexes->deleted_at(*finding.missing));
  auto problem = view.find(problem_key(finding.subject));
  const auto* spec = problem && *problem ? spec_of(*problem) : nullptr;
  if (!spec || !spec->subject() || text_of(spec->subject()->uid()) != subject.uid()) return start;
  std::string_view before = text_of(spec->reason()), now = name_of(finding.reason);
  if (before != now && !(is_restart_reason(before) && is_restart_reason(now))) return start;
  int64_t recorded = spec->start().value_or(start);
  return finding.missing ? recorded : std::min(start, recorded);
}

std::optional<int64_t> failing_calls_in(const Object& problem, const Object& workload) {
  const auto* spec = problem ? spec_of(problem) : nullptr;
  if (!spec || !spec->subject() || text_of(spec->subject()->uid()) != workload.uid() ||
      text_of(spec->reason()) != name_of(Reason::kCallsFailing))
    return std::nullopt;
  return spec->start().value_or(0);
}

int64_t creation_of(const Object& object) {
  return object.meta().creation_timestamp().value_or(0);
}

int64_t last_write_of(const Object& object) {
  int64_t out = creation_of(object);
  for (const auto* entry : Elements(object.meta().managed_fields()))
    out = std::max(out, entry->time().value_or(0));
  return out;
}

std::string between(std::string_view text, std::string_view before, std::string_view after) {
  size_t from = text.find(before);
  if (from == text.npos) return "";
  text.remove_prefix(from + before.size());
  size_t to = text.find(after);
  return to == text.npos ? "" : std::string(text.substr(0, to));
}

std::optional<Warning> latest_warning(View& view, const Object& about, std::string_view reason,
                                      std::string_view words) {
  std::optional<Warning> out;
  for (const Object& object : view.warnings(about)) {
    const auto* event = object.as<core::v1::Event>();
    std::string_view message = text_of(event->message());
    if (text_of(event->reason()) != reason || message.find(words) == message.npos) continue;
    int64_t first = event->first_timestamp().value_or(creation_of(object));
    int64_t last = event->last_timestamp().value_or(first);
    if (!out || last >= out->last) out = Warning{std::string(message), first, last};
  }
  return out;
}

std::string_view controller_uid(const Object& object) {
  return whole_kind(object) ? text_of(controller_reference(object)->uid()) : "";
}

std::optional<ObjectKey> owner_key(const Object& part) {
  const schema::KindInfo* kind = whole_kind(part);
  if (!kind) return std::nullopt;
  return ObjectKey{kind, std::string(part.ns()), string_of(controller_reference(part)->name())};
}

ObjectKey workload_key(Object part, const std::function<Object(const ObjectKey&)>& read,
                       const std::function<std::optional<ObjectKey>(const Object&)>& owner) {
  constexpr int kMaxSteps = 3;  // owners can form a circle
  ObjectKey key = part.key();
  for (int i = 0; part && i < kMaxSteps; ++i) {
    auto next = owner(part);
    if (!next) break;
    key = *std::move(next);
    part = read(key);
  }
  return key;
}

// A ReplicaSet's name ends with the hash of its template.
std::string application_of(const Object& pod) {
  ObjectKey key = owner_key(pod).value_or(pod.key());
  std::string hash = fmt::format("-{}", pod.label("pod-template-hash").value_or(""));
  if (key.kind->builtin_name() == "ReplicaSet" && key.name.ends_with(hash))
    return "deployment/" + key.name.substr(0, key.name.size() - hash.size());
  return fmt::format("{}/{}", key.kind->singular, key.name);
}

Object owner_of(View& view, const Object& object) {
  auto key = owner_key(object);
  Object owner = key ? view.find(*key).value_or(Object()) : Object();
  return owner && owner.uid() == controller_uid(object) ? owner : Object();
}

Object workload_of(View& view, const Object& object) {
  Object whole = object;
  workload_key(object, [&](const ObjectKey&) {
    Object owner = owner_of(view, whole);
    if (owner) whole = owner;
    return owner;
  });
  return whole;
}

Verdict diagnose(View& view, const Object& subject) {
  return completed(view, subject, check_kind(view, subject, true));
}

Verdict diagnose_for_list(View& view, const Object& subject) {
  // These aren't among subject_kinds(): a revert or a failover is news for subscribers, but no
  // present fault.
  if (subject.kind().builtin_name() == "Guard") return check_guard(view, subject);
  if (subject.kind().builtin_name() == "VolumeMove") return check_failover(view, subject);
  if (subject.kind().builtin_name() == "StandingGuard") return check_standing_guard(subject);
  // The garbage collector deletes the parts of a workload that is gone.
  if (whole_kind(subject) && (!subject.terminating() || owner_of(view, subject))) return {};
  return completed(view, subject, check_kind(view, subject, false));
}

Verdict diagnose_restart(View& view, const Object& subject) {
  if (subject.terminating() || whole_kind(subject)) return {};
  if (subject.kind().builtin_name() == "Node") return check_absence(view, subject);
  const bool serves = is_workload(subject.kind()) && subject.kind().group != "batch";
  return serves ? check_crashes(view, subject) : Verdict();
}

const std::vector<const schema::KindInfo*>& subject_kinds() {
  using schema::builtin_kind;
  static const std::vector<const schema::KindInfo*> kKinds = {
      &builtin_kind("", "Pod"),
      &builtin_kind("apps", "ReplicaSet"),
      &builtin_kind("apps", "Deployment"),
      &builtin_kind("apps", "StatefulSet"),
      &builtin_kind("apps", "DaemonSet"),
      &builtin_kind("", "ReplicationController"),
      &builtin_kind("batch", "Job"),
      &builtin_kind("batch", "CronJob"),
      &builtin_kind("autoscaling", "horizontalpodautoscalers"),
      &builtin_kind("", "Service"),
      &builtin_kind("networking.k8s.io", "NetworkPolicy"),
      &builtin_kind("networking.k8s.io", "Ingress"),
      &builtin_kind("gateway.networking.k8s.io", "HTTPRoute"),
      &builtin_kind("gateway.networking.k8s.io", "GRPCRoute"),
      &builtin_kind("gateway.networking.k8s.io", "BackendTLSPolicy"),
      &builtin_kind("gateway.networking.k8s.io", "Gateway"),
      &builtin_kind("", "PersistentVolumeClaim"),
      &builtin_kind("", "ConfigMap"),
      &builtin_kind("", "Secret"),
      &builtin_kind("", "Node"),
      &builtin_kind("", "Namespace"),
      &builtin_kind("", "PersistentVolume"),
      &builtin_kind("kubus.io", "Subscription"),
      &builtin_kind("kubus.io", "NodeCredential"),
      &builtin_kind("kubus.io", "ClusterSettings")};
  return kKinds;
}

std::vector<Finding> diagnose_all(View& view, std::string_view ns) {
  // With whole lists first, a view needs no read for each subject.
  View::Objects subjects;
  for (const schema::KindInfo* kind : subject_kinds()) {
    if (!kind->namespaced && !ns.empty()) continue;
    if (auto all = view.list(*kind, ns)) subjects.insert(subjects.end(), all->begin(), all->end());
  }
  view.list(schema::builtin_kind("discovery.k8s.io", "EndpointSlice"), ns);
  view.list(schema::builtin_kind("kubus.io", "Problem"), ns);
  view.list(schema::builtin_kind("kubus.io", "VolumeStandby"), ns);
  std::ranges::move(view.custom_subjects(ns), std::back_inserter(subjects));
  std::vector<Finding> out;
  for (const Object& subject : subjects) {
    if (Verdict found = diagnose_for_list(view, subject)) out.push_back(*std::move(found));
  }
  std::ranges::sort(out, {}, [](const Finding& f) {
    return std::tie(f.subject.ns, f.subject.kind->kind, f.subject.name);
  });
  return out;
}

ObjectKey problem_key(const ObjectKey& subject) {
  constexpr size_t kMaxName = 253, kHashDigits = 16;
  const schema::KindInfo& kind = schema::as_builtin(*subject.kind);
  std::string name = is_custom(kind)
                         ? fmt::format("{}.{}.{}", kind.singular, kind.group, subject.name)
                         : fmt::format("{}.{}", kind.singular, subject.name);
  if (name.size() > kMaxName) {
    uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
    for (unsigned char c : name) hash = (hash ^ c) * 0x100000001b3;
    name = fmt::format("{}{:016x}", name.substr(0, kMaxName - kHashDigits), hash);
  }
  return {
      &schema::builtin_kind("kubus.io", subject.kind->namespaced ? "Problem" : "ClusterProblem"),
      subject.ns, std::move(name)};
}

const problems::v1::ProblemSpec* spec_of(const Object& problem) {
  return problem.kind().namespaced ? problem.as<problems::v1::Problem>()->spec()
                                   : problem.as<problems::v1::ClusterProblem>()->spec();
}

}  // namespace kubus::diagnosis
