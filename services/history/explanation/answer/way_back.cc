// The undo that would heal a problem, or else advice.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "bus/actors.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/kinds/guests/limits.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/nodes/holder.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/pod_template.h"
#include "services/history/explanation/cause/cause.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/gitops.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/undo/undo.h"

namespace kubus::explanation {
namespace {

using diagnosis::Reason;
using diagnosis::Topic;
using undo::UndoStep;

std::string placement_advice(const diagnosis::Finding& finding) {
  const diagnosis::Report& report = finding.report;
  if (report.has(Topic::kLostNode)) return "a node is lost: ask an administrator to check it";
  if (report.has(Topic::kNodeUnderPressure))
    return "a node is or was short of memory, disk space or processes: see `kubus why -A`";
  if (report.has(Topic::kUninitializedNode))
    return "a node waits for the cloud controller: check that it runs, and read its logs";
  if (report.has(Topic::kPoolReserved))
    return fmt::format(
        "a claim reserves {} times its size: request less, delete Released PersistentVolumes, "
        "grow a pool with `kubus up --pool SIZE`, or end its reservations with `--pool-sizes "
        "limits`",
        storage::kShareFactor);
  if (report.has(Topic::kGuestCannot))
    return "do without what guests lack, or let the Pods run on another node";
  // A node's room is checked after its labels, so a full node has them.
  if (report.has(Topic::kTooManyPods))
    return "raise `--max-pods` on a full node, or add a node with `kubus token create`";
  bool lacks_room = report.has(Topic::kInsufficient);
  std::vector<std::string> labels;
  boost::json::object pod = json_of(finding.pod);
  const boost::json::object& selector = object_in(object_in(pod, "spec"), "nodeSelector");
  for (const auto& label : selector)
    labels.push_back(
        fmt::format("{}={}", std::string_view(label.key()), text_in(selector, label.key())));
  if (selector.contains(guests::kMark) && !guests::Needs::of(finding.pod).accepts_guests)
    return fmt::format("give the Pods the toleration {{key: {}, operator: Exists}}", guests::kMark);
  if (!labels.empty() && !lacks_room && report.has(Topic::kSelector))
    return fmt::format("give a node the labels {}, or change the nodeSelector",
                       fmt::join(labels, ","));
  if (report.has(Topic::kVolumeElsewhere))
    return "its volume ties it to a node: make that node available, or move or restore the claim";
  if (!lacks_room && report.has(Topic::kNoPool)) return storage::kHowToGetPool;
  if (report.has_only(Topic::kControlPlaneOnly))
    return "add a node, or allow Pods on these: `kubus taint nodes --all "
           "node-role.kubernetes.io/control-plane-`";
  return "change what the Pods request, or add a node with `kubus token create`";
}

// Not set: the finding isn't about a pool.
std::optional<std::string> pool_advice(const diagnosis::Finding& finding) {
  if (finding.missing && finding.missing->kind->builtin_name() == "StorageClass" &&
      finding.missing->name == storage::kSnapshotClass)
    return storage::kHowToGetPool;
  if (finding.reason == Reason::kVolumeMissing && finding.subject.kind->builtin_name() == "Node")
    return "repair that on its machine; the node then mounts the pool by itself";
  if (finding.reason == Reason::kNodeFull && finding.report.has(Topic::kPoolNearlyFull))
    return "delete files, snapshots or Released PersistentVolumes, which `kubus volume pool NODE` "
           "lists, "
           "or grow the pool with `kubus up --pool SIZE` on its machine";
  if (finding.reason == Reason::kNodeFull && finding.report.has(Topic::kFilesSetAside))
    return "fetch what you need of them with `kubus volume clone`, and then delete them; Kubus "
           "never does";
  const storage::Risk* risk = storage::risk_named(finding.message);
  if (finding.reason == Reason::kVolumeAtRisk && risk) return std::string(risk->remedy);
  return std::nullopt;
}

// Not set: the usual advice holds.
std::optional<std::string> guest_advice(const Case& problem) {
  const diagnosis::Finding& finding = problem.finding;
  if (finding.reason == Reason::kImageUnavailable && !finding.missing && finding.pod &&
      guests::Needs::of(finding.pod).accepts_guests)
    return "check the image's name and pull secrets; `kubus image import` doesn't reach guests";
  const bool is_down =
      finding.reason == Reason::kNodeLost || finding.reason == Reason::kNodeNotReady;
  if (!is_down || finding.subject.kind->namespaced || !problem.workload ||
      !guests::is_guest(problem.workload))
    return std::nullopt;
  if (finding.reason == Reason::kNodeNotReady &&
      !pod_network::internal_address_of(problem.workload, ip::Family::kV4))
    return fmt::format(
        "give the machine that address, or run `kubus node remove {}` and invite it with its own",
        finding.subject.name);
  const auto* status = problem.workload.as<core::v1::Node>()->status();
  if (finding.reason == Reason::kNodeNotReady &&
      status_of_condition(status, pod_network::kPodNetworkIncomplete) == "True")
    return "repair or remove the node that the report names";
  return fmt::format(
      "check the guest's kubelet; if the machine is gone, `kubus node remove {} --lost`",
      finding.subject.name);
}

std::string node_advice(const diagnosis::Finding& finding) {
  if (finding.reason == Reason::kNodeCloned) {
    return fmt::format(
        "delete the refused machine, or run `kubus up` there, which says how to add it as a new "
        "node or to continue with its files. Then run `kubus annotate node {} {}-`",
        finding.subject.name, nodes::kRefusedMachine);
  }
  if (finding.reason == Reason::kNodeFull) {
    if (finding.report.has(Topic::kRoomAgain)) return "none is needed: wait";
    if (finding.report.has(Topic::kClaimFillsDisk))
      return "delete files in the claim, move it with `kubus volume move`, or enlarge the disk";
    return "free some on its machine, or add a node";
  }
  if (finding.subject.kind->namespaced) return "ask an administrator to check the node";
  if (finding.message == pod_network::kNoPodRange) return "add a range with `kubus range add CIDR`";
  return fmt::format(
      "run `kubus doctor` on its machine; if that is gone, `kubus node remove {} --lost`",
      finding.subject.name);
}

constexpr std::string_view kNoWayKnown = "none is known; ";

std::string advice_for(const Case& problem) {
  const diagnosis::Finding& finding = problem.finding;
  std::string subject = name_in(finding.subject, "");
  if (auto advice = pool_advice(finding)) return *advice;
  if (auto advice = guest_advice(problem)) return *advice;
  if (finding.missing && !finding.missing_key.empty()) {
    return fmt::format("add the key {} to {}", finding.missing_key,
                       name_in(*finding.missing, finding.subject.ns));
  }
  if (finding.missing)
    return fmt::format("create {}, or name one that exists",
                       name_in(*finding.missing, finding.subject.ns));
  if (finding.report.has(Topic::kDiskNotMounted))
    return "mount the disk on the Pod's node; the Pod then starts by itself";
  if (finding.report.has(Topic::kCsiDriver))
    return "check that the CSI driver's Pods run, and read their logs";
  switch (finding.reason) {
    case Reason::kOutOfMemory:
      return "raise the container's memory limit";
    case Reason::kImageUnavailable:
      return "check the image's name and pull secrets, or load it with `kubus image import`";
    case Reason::kUnschedulable:
      return placement_advice(finding);
    case Reason::kQuotaExceeded:
      return "raise the quota, or request less";
    case Reason::kNodeLost:
    case Reason::kNodeNotReady:
    case Reason::kNodeFull:
    case Reason::kNodeCloned:
      return node_advice(finding);
    case Reason::kNotDelivering:
      return fmt::format(
          "correct what it reports, then run `kubus subscribe --test --name {} -n {}`",
          finding.subject.name, finding.subject.ns);
    case Reason::kPortConflict:
      return "give that owner another port, or `x-kubus-domain: HOST` in Compose. An administrator "
             "can take the port from it with `kubus annotate node NODE "
             "ports.kubus.io/PORT-TCP=machine`";
    case Reason::kSettingRefused:
      return "correct the setting with `kubus edit clustersettings cluster`";
    case Reason::kStoreFull:
      return "free disk space on the machines of the control plane, or delete large objects";
    case Reason::kBackupFailed:
      return "remove the cause, then run the same `kubus backup` again or wait for the schedule";
    case Reason::kBackupInconsistent:
      return "add that annotation to the Pod, or that label to the Compose service; the cluster's "
             "next backup then ends the Problem";
    case Reason::kBackupOverdue:
      return fmt::format(
          "read logs/backups.log on its machine; if that has no schedule any more, set one or run "
          "`kubus delete {}`",
          subject);
    case Reason::kDeletionStuck:
      if (finding.pod && strings_of(finding.pod.meta().finalizers()).empty())
        return "ask an administrator to check the Pod's node";
      return "finish what the deletion waits for, or remove the finalizer";
    case Reason::kCertificateExpiring:
    case Reason::kCertificateExpired:
      return "renew the certificate";
    case Reason::kNoBackends:
      return "correct the selector and the ports, or start the Pods";
    default:
      if (problem.aspect == kCrash && finding.pod)
        return fmt::format("{}read `kubus logs {}`", kNoWayKnown, name_in(finding.pod.key(), ""));
      return fmt::format("{}see `kubus describe {}`", kNoWayKnown, subject);
  }
}

// Returns the command that replaces the failing Pods; "" if nothing would create new ones.
std::string restart_of(const Case& problem) {
  std::string_view resource = problem.workload.kind().builtin_resource();
  if ((resource == "deployments" || resource == "daemonsets") &&
      !diagnosis::keeps_failing_pods(problem.workload))
    return fmt::format("kubus rollout restart {}", name_in(problem.workload.key(), ""));
  if (resource == "pods" || !problem.finding.pod) return "";
  return fmt::format("kubus delete {}", name_in(problem.finding.pod.key(), ""));
}

// Returns the failing run of a CronJob, if no other can start until it is deleted.
std::optional<ObjectKey> blocking_job_of(const Case& problem) {
  const diagnosis::Finding& finding = problem.finding;
  if (problem.workload.kind().builtin_resource() != "cronjobs" || !finding.pod ||
      finding.reason == Reason::kJobFailed)
    return std::nullopt;
  const boost::json::object whole = json_of(problem.workload);
  if (text_in(object_in(whole, "spec"), "concurrencyPolicy") != "Forbid") return std::nullopt;
  const boost::json::array& active = array_in(object_in(whole, "status"), "active");
  if (active.empty()) return std::nullopt;
  return ObjectKey{&schema::builtin_kind("batch", "jobs"), finding.subject.ns,
                   string_in(active.front(), "name")};
}

// Returns the way back if a Job keeps a CronJob's newer template from being tried; otherwise "".
std::string way_past_job(Reader& reader, const Case& problem) {
  const auto job = blocking_job_of(problem);
  if (!job) return "";
  const std::vector<Change> edits =
      touching(changes_of(reader, problem.workload.key()), {"spec.jobTemplate"});
  if (edits.empty() || edits.front().revision < creation_of(reader, problem.finding.pod)) return "";
  return fmt::format("an old Job blocks runs with the new template: kubus delete {}",
                     name_in(*job, ""));
}

// Returns the command without which the failing Pods would stay as they are after the undo.
std::string follow_up(const Case& problem, const Repair& repair, const Change& cause) {
  const Object& pod = problem.finding.pod;
  if (!pod) return "";
  if (auto job = blocking_job_of(problem); job && cause.object == problem.workload.key())
    return fmt::format("kubus delete {}", name_in(*job, ""));
  if (diagnosis::keeps_failing_pods(problem.workload) && cause.object == problem.workload.key() &&
      !cause.fields.empty() && !path_in_pod(cause.fields.front().path).empty())
    return fmt::format("kubus delete {}", name_in(pod.key(), ""));
  // A container that crashes reads its inputs again at each start. Limits are part of the Pod.
  bool in_pod = cause.object.kind->builtin_resource() == "limitranges";
  if (!in_pod && !(repair.read_once && problem.aspect == kProbe)) return "";
  return restart_of(problem);
}

// Returns whether the Job or Pod stays as it is when the cause is gone.
bool needs_recreation(const Case& problem, const Repair& repair) {
  std::string_view resource = problem.workload.kind().builtin_resource();
  if (resource == "jobs") return problem.finding.reason == Reason::kJobFailed;
  return resource == "pods" && (problem.finding.reason == Reason::kPodFailed ||
                                (repair.read_once && problem.aspect == kProbe));
}

// Returns what remains to be said about the Pods after the undo.
std::string after_undo(const Case& problem, const Repair& repair) {
  if (needs_recreation(problem, repair))
    return fmt::format("Then create the {} again.", problem.workload.kind().kind);
  // The kubelet waits for up to five minutes between the starts of a crashing container.
  bool backs_off = problem.finding.reason == Reason::kCrashing && repair.read_once;
  if (std::string restart = restart_of(problem); backs_off && !restart.empty())
    return fmt::format("To heal the Pods sooner: {}", restart);
  return "";
}

// Returns what remains to be done about a cause that has been taken back.
std::string after_reversal(Reader& reader, const Case& problem, const Repair& repair,
                           const Explanation& e) {
  std::string_view resource = problem.workload.kind().builtin_resource();
  Attempt last = last_attempt_of(problem.finding, reader.now_ns() / kSecond);
  bool in_pod = problem.finding.pod && becomes_part_of_pods(*e.cause);
  if (!in_pod && last.retried >= e.reversal->time_ns / kSecond)
    return "none is needed: the Pod runs again, and the problem ends if it keeps running";
  if (resource == "cronjobs") return "none is needed: the next run starts without the change";
  if (std::string command = follow_up(problem, repair, *e.cause); !command.empty())
    return fmt::format("the Pods still have the change: {}", command);
  std::string rest = after_undo(problem, repair);
  if (needs_recreation(problem, repair) || (in_pod && resource == "pods"))
    return fmt::format("create the {} again", problem.workload.kind().kind);
  if (in_pod) return "none is needed: the Pods that have the change are being replaced";
  if (!repair.read_once || !problem.finding.pod)
    return "none is needed: the cluster tries again, after a pause";
  return fmt::format("none is needed: the Pod reads {} again at its next start{}{}",
                     inquiry::own_name(e.cause->object, e.subject.ns), rest.empty() ? "" : ". ",
                     rest);
}

// Returns the command that reverts the upgrade that a change was part of; "" if it was none. An
// undo would revert one of its requests, and Helm's next upgrade would bring that back.
std::string helm_rollback(Reader& reader, const Change& change) {
  if (!change.by_helm) return "";
  boost::json::object whole = json_of(last_version_of(reader, change.object));
  const boost::json::object& marks = object_in(object_in(whole, "metadata"), "annotations");
  std::string release = string_in(marks, "meta.helm.sh/release-name");
  std::string ns = string_in(marks, "meta.helm.sh/release-namespace");
  // The history has no metadata of Secrets.
  if (auto upgrade = release.empty() ? command_of(reader, change) : std::nullopt;
      upgrade && upgrade->helm)
    std::tie(release, ns) = std::tie(upgrade->application, upgrade->helm->ns);
  // Anybody can write annotations, and the command will be pasted into a shell.
  constexpr std::string_view kInNames = "abcdefghijklmnopqrstuvwxyz0123456789-.";
  if (release.empty() || ns.empty() ||
      (release + ns).find_first_not_of(kInNames) != std::string::npos)
    return "";
  auto records = inquiry::read_objects(reader, {&schema::builtin_kind("", "secrets"), ns, {}},
                                       fmt::format("owner=helm,name={}", release), "",
                                       Revision(change.revision));
  if (!records || records->empty())
    return fmt::format("helm rollback {0} REVISION -n {1}; `helm history {0} -n {1}` lists them",
                       release, ns);
  for (const Object& record : *records) {
    std::string_view version = record.label("version").value_or("");
    if (record.label("status") == "deployed" &&
        version.find_first_not_of("0123456789") == std::string_view::npos)
      return fmt::format("helm rollback {} {} -n {}", release, version, ns);
  }
  return "";
}

std::string joined(const std::string& first, std::string_view between, const std::string& second) {
  return fmt::format("{}{}{}", first, first.empty() || second.empty() ? "" : between, second);
}

struct Trial {
  bool passed = false;
  std::string remark;                   // why not, or what else the undo does
  bool alternative = false;             // the remark names another way back
  std::optional<Change> obstacle = {};  // of the only later command that is in the way
};

std::optional<Change> only_obstacle_of(Reader& reader, const undo::UndoPlan& plan) {
  std::optional<Change> out;
  for (const UndoStep& step : plan.steps) {
    auto conflicts = [&](const inquiry::FieldChange& field) {
      return std::ranges::any_of(step.conflicts, [&](const std::string& path) {
        return field_path::within(field.path, path);
      });
    };
    if (step.conflicts.empty()) continue;
    bool is_explained = false;
    for (const Change& later : changes_of(reader, step.key)) {
      if (later.revision <= plan.request.back().revision().value() ||
          std::ranges::none_of(later.fields, conflicts))
        continue;
      if (out && !belong_together(reader, *out, later)) return std::nullopt;
      out = later;
      is_explained = true;
    }
    if (!is_explained) return std::nullopt;
  }
  return out;
}

// Returns a sentence about the objects that the undo deletes; "" if there are none.
std::string deletions_by(const undo::UndoPlan& plan, const ObjectKey& target) {
  std::vector<std::string> names;
  for (const UndoStep& step : plan.steps) {
    if (step.action == UndoStep::Action::kDelete)
      names.insert(step.key == target ? names.begin() : names.end(),
                   inquiry::own_name(step.key, target.ns));
  }
  if (names.size() > 2) names = {names[0], fmt::format("{} more objects", names.size() - 1)};
  return names.empty() ? "" : fmt::format("It deletes {}.", fmt::join(names, " and "));
}

std::string side_effects(const undo::UndoPlan& plan, const Change& change,
                         const ObjectKey& target) {
  auto widens = std::ranges::find_if(plan.steps, [&](const UndoStep& step) {
    return step.key != target && !undo::access_warning(step).empty();
  });
  if (widens != plan.steps.end()) {
    return fmt::format("It can also widen access, by {}: see its plan.",
                       inquiry::own_name(widens->key, change.object.ns));
  }
  size_t lost = 0, others = 0;
  const UndoStep* other = nullptr;
  for (const UndoStep& step : plan.steps) {
    lost += step.lost ? 1 : 0;
    if (step.action != UndoStep::Action::kPatch || step.key == target) continue;
    ++others;
    other = &step;
  }
  auto objects = [](size_t n) { return n == 1 ? "one object" : fmt::format("{} objects", n); };
  if (lost == 1) {
    const UndoStep& step = *std::ranges::find(plan.steps, true, &UndoStep::lost);
    return fmt::format("It doesn't restore all of {}: see its plan.",
                       inquiry::own_name(step.key, change.object.ns));
  }
  if (lost > 0) return fmt::format("It names {} that won't return entirely.", objects(lost));
  if (others == 0 || change.type == Change::Type::kDeleted) return "";
  if (others == 1)
    return fmt::format("It also reverts {}.", inquiry::own_name(other->key, change.object.ns));
  return fmt::format("It also reverts {} of the same command.", objects(others));
}

// `target`: the object that the undo must change or delete.
Trial try_undo(Reader& reader, const Change& change, const ObjectKey& target) {
  if (change.by_cluster || change.delivery || !reader.status()) return {};
  auto plan = undo::plan_undo(reader.source(), change.revision, undo::UndoScope::kNearby);
  Status checked = plan ? undo::dry_run_undo(reader.source(), &*plan) : Status(plan.error());
  bool on_file = plan && !checked && checked.error().code == Code::kMethodNotAllowed;
  if (!checked && !on_file) {
    Code code = checked.error().code;
    if (code == Code::kTimeout || code == Code::kUnavailable) reader.fail(checked.error());
    if (code == Code::kConflict)
      return {.remark = "later changes prevent an undo",
              .obstacle = plan ? only_obstacle_of(reader, *plan) : std::nullopt};
    return {false, fmt::format("no undo: {}", checked.error().message)};
  }
  auto step = std::ranges::find(plan->steps, target, &UndoStep::key);
  if (step == plan->steps.end()) return {};
  if (step->action != UndoStep::Action::kNothing) {
    std::string remark =
        change.by_helm ? std::string(undo::kHelmWarning) : side_effects(*plan, change, target);
    remark = joined(on_file ? "In a recording, this undo is checked only for conflicts." : "", " ",
                    remark);
    return {true, joined(deletions_by(*plan, target), " ", remark)};
  }
  if (!step->lost) return {};
  if (!has_phrase(step->note, phrase::kCannot))
    return {false, fmt::format("no undo: {}", step->note)};
  static constexpr const char* kVerbs[] = {"delete", "patch", "create"};  // by Change::Type
  reader.deny(kVerbs[static_cast<size_t>(change.type)], *target.kind, target.ns);
  return {false, fmt::format("ask an administrator to undo revision {}", change.revision), true};
}

constexpr char kActAdvice[] = "repair the data by hand: no undo reverts what a command did";

void find_ways_of_candidates(Reader& reader, Explanation* out) {
  constexpr size_t kMaxDryRuns = 16;
  size_t tried = 0;
  for (Change& one : out->others) {
    if (one.cleared || one.undo != 0 || !one.advice.empty()) continue;
    one.advice = one.act ? kActAdvice : trace_delivery(reader, &one);
    if (one.advice.empty()) one.advice = helm_rollback(reader, one);
    // The nodes no longer have the earlier content of an Image.
    if (!one.advice.empty() || one.object.kind->builtin_resource() == "images") continue;
    Trial trial = tried++ < kMaxDryRuns
                      ? try_undo(reader, one, one.object)
                      : Trial{false, fmt::format("revision {} wasn't tried", one.revision)};
    one.undo = trial.passed ? one.revision : 0;
    one.advice = trial.remark;
  }
  std::string& advice = out->way_back.advice;
  if (advice.starts_with(kNoWayKnown) && std::ranges::any_of(out->others, &Change::undo))
    advice = advice.substr(kNoWayKnown.size()) + " before you undo a candidate";
}

void offer_undo(Reader& reader, const Case* problem, const Repair& repair, Explanation* out) {
  WayBack& way = out->way_back;
  bool removes = repair.undo == Repair::Undo::kRemoves;
  const Change* undone = &*out->cause;
  // Deleting only a claim would leave its Pod waiting.
  ObjectKey whole = out->root || problem == nullptr ? out->subject : problem->workload.key();
  Trial trial = try_undo(reader, *undone, removes ? whole : undone->object);
  if (!trial.passed && repair.trigger_heals) {
    Trial second = try_undo(reader, *out->trigger, out->trigger->object);
    if (second.passed) {
      undone = &*out->trigger;
      std::string remark =
          joined(fmt::format("It reverts {}'s change.", bus::shown_name(undone->author)), " ",
                 second.remark);
      if (trial.alternative) remark += fmt::format(" Or {}.", trial.remark);
      trial = {true, remark};
    }
  }
  const std::optional<Change>& later = trial.obstacle;
  const std::string then =
      repair.then.empty() && problem ? follow_up(*problem, repair, *undone) : repair.then;
  if (later && !removes && !later->by_undo && try_undo(reader, *later, later->object).passed) {
    way.advice = fmt::format(
        "{}. The first reverts {}'s later change, which is in the way.",
        joined(fmt::format("kubus undo {}, then kubus undo {}", later->revision, undone->revision),
               ", then ", then),
        bus::shown_name(later->author));
    if (!repair.by_hand.empty()) way.advice += fmt::format(" Or {}.", repair.by_hand);
    return;
  }
  if (!trial.passed) {
    if (!removes) way.advice = joined(way.advice, trial.alternative ? "; or " : "; ", trial.remark);
    return;
  }
  way.undo = undone->revision;
  if (removes) {
    if (way.advice.starts_with(kNoWayKnown)) way.advice.erase(0, kNoWayKnown.size());
    way.advice = joined(trial.remark, " ", fmt::format("Or {}.", way.advice));
    return;
  }
  way.then = then;
  way.advice =
      joined(trial.remark, " ", problem && way.then.empty() ? after_undo(*problem, repair) : "");
}

}  // namespace

void find_way_back(Reader& reader, const Case* problem, const Repair& repair, Explanation* out) {
  WayBack& way = out->way_back;
  way.advice = repair.by_hand.empty() && problem ? advice_for(*problem) : repair.by_hand;
  if (std::string advice = problem ? way_past_job(reader, *problem) : ""; !advice.empty()) {
    way.advice = std::move(advice);
    return;
  }
  // A slow start looks like a failing probe, and the last change may be a repair.
  if (!out->cause && problem && problem->aspect == kProbe &&
      !reader.diagnose(problem->finding.subject, true)) {
    way.advice = "none yet: the Pod may still be starting, so ask again in a moment";
    return;
  }
  if (!out->cause && out->unchanged.empty() && reader.options().way_back)
    find_ways_of_candidates(reader, out);
  if (out->cause && out->cause->act) {
    way.advice = kActAdvice;
    return;
  }
  std::string in_git = out->cause ? trace_delivery(reader, &*out->cause) : "";
  if (out->trigger) trace_delivery(reader, &*out->trigger);
  if (out->reversal && problem != nullptr) {
    if (!diagnosis::is_custom(*out->cause->object.kind))
      way.advice = after_reversal(reader, *problem, repair, *out);
    return;
  }
  // The tool would also overwrite a repair by hand.
  if (!in_git.empty() && repair.undo != Repair::Undo::kNoHelp) {
    std::string then = problem != nullptr ? follow_up(*problem, repair, *out->cause) : "";
    way.advice = joined(in_git, " After the sync: ", then);
    return;
  }
  if (!out->cause || repair.undo == Repair::Undo::kNoHelp || !reader.options().way_back) return;
  if (std::string rollback = helm_rollback(reader, *out->cause); !rollback.empty()) {
    way.advice = rollback;
    return;
  }
  offer_undo(reader, problem, repair, out);
}

}  // namespace kubus::explanation
