// The Problems that the fork's controller has opened and ended.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cctype>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/verdict/judge.h"
#include "services/rehearsal/report/trial.h"

namespace kubus::rehearsal {
namespace {

using diagnosis::Finding;
using diagnosis::Reason;
using problems::v1::ProblemSpec;

// Further Problems are described by their own text, which needs no reads.
constexpr size_t kMaxDiagnoses = 200;

std::string_view reason_of(const Object& problem) {
  return problem ? text_of(get(diagnosis::spec_of(problem), &ProblemSpec::reason)) : "";
}

std::string_view impact_of(const Object& problem) {
  return text_of(get(diagnosis::spec_of(problem), &ProblemSpec::impact));
}

bool is_one_of(std::string_view name, std::initializer_list<Reason> reasons) {
  return std::ranges::any_of(reasons, [&](Reason r) { return diagnosis::name_of(r) == name; });
}

// The fork's new containers always work, so it can't tell whether such a Problem ends.
bool is_of_containers(std::string_view reason) {
  return diagnosis::is_restart_reason(reason) ||
         is_one_of(reason, {Reason::kImageUnavailable, Reason::kCannotStart, Reason::kInitWaiting,
                            Reason::kJobFailed, Reason::kRolloutStuck});
}

bool is_foreign_finalizer(std::string_view name) {
  std::string_view domain = name.substr(0, name.find('/'));
  constexpr std::string_view kOurs[] = {"kubernetes",
                                        "orphan",
                                        "foregroundDeletion",
                                        "kubernetes.io",
                                        "batch.kubernetes.io",
                                        "service.kubernetes.io",
                                        "networking.k8s.io",
                                        "apiextensions.k8s.io",
                                        "customresourcecleanup.apiextensions.k8s.io",
                                        "kubus.io"};
  return std::ranges::count(kOurs, domain) == 0;
}

// Returns the sentence as a part of another one.
std::string as_clause(std::string_view sentence) {
  std::string out = printable(sentence);
  if (!out.empty() && !out.starts_with("Pod"))
    out[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(out[0])));
  return out;
}

// Returns the scheduler's reasons. A taint belongs to its node, which not everybody may read.
std::string placement_gist(std::string_view message, bool with_taints) {
  message = message.substr(0, message.find(phrase::kPreemption));
  if (size_t at = message.find(phrase::kNodesAvailable); at != std::string_view::npos)
    message.remove_prefix(at + std::string_view(phrase::kNodesAvailable).size());
  std::string out(trimmed(message, ". "));
  for (size_t at = 0; !with_taints && (at = out.find(" {")) != std::string::npos;)
    out.erase(at, std::min(out.find('}', at), out.size()) - at + 1);
  return out;
}

// Returns what follows "2 of 3 Pods would"; "" if the reason isn't about Pods.
std::string_view fate_of_pods(Reason reason) {
  switch (reason) {
    case Reason::kUnschedulable:
      return "fit on no node";
    case Reason::kConfigMissing:
      return "lack configuration";
    case Reason::kImageUnavailable:
      return "not get the image";
    case Reason::kCrashing:
      return "crash";
    case Reason::kOutOfMemory:
      return "run out of memory";
    case Reason::kProbeFailing:
      return "fail the probe";
    case Reason::kVolumeMissing:
      return "wait for a volume";
    case Reason::kCannotStart:
      return "not start";
    case Reason::kNodeLost:
      return "stay on the lost node";
    case Reason::kQuotaExceeded:
      return "be refused by a quota";
    case Reason::kPodsRefused:
      return "be refused";
    case Reason::kDeletionStuck:
      return "be stuck terminating";
    default:
      return "";
  }
}

std::string lasting_text(Trial& trial, const Finding& finding) {
  std::string name = trial.name(finding.subject), witness = witness_of(trial, finding);
  if (finding.subject.kind->builtin_resource() == "services" &&
      finding.reason == Reason::kNoBackends) {
    return fmt::format("{} {} have no backends: {}.{}", name, kWould, printable(finding.message),
                       routes_to(trial, finding.subject));
  }
  if (finding.reason == Reason::kNodeLost) witness.clear();
  if (!witness.empty()) witness = fmt::format(" ({})", witness);
  std::string_view fate = fate_of_pods(finding.reason), impact = finding.impact;
  // The impact of a workload starts with the Pods that it is about, as in "2 of 3 Pods".
  size_t end = impact.find(' ', impact.find("Pod"));
  if (fate.empty() || !diagnosis::is_workload(*finding.subject.kind) ||
      end == std::string_view::npos)
    return fmt::format("{} {} have a Problem: {}{}.", name, kWould, as_clause(impact), witness);
  std::string text =
      fmt::format("{}: {} {} {}{}.", name, as_clause(impact.substr(0, end)), kWould, fate, witness);
  if (finding.remaining == phrase::kNoPodServes)
    return fmt::format("{} No Pod {} serve.", text, kWould);
  auto version = [](const Object& pod) { return pod.label("pod-template-hash"); };
  if (finding.pod && finding.working_pod && version(finding.pod) != version(finding.working_pod))
    return fmt::format("{} The rollout {} stop.", text, kWould);
  return text;
}

// A fork has no Ingress agents, requests, calls, copies, sender or crashes, so it can't tell how
// these Problems would go. note_routes() predicts what the agents would refuse.
bool needs_real_agents(std::string_view reason) {
  return reason == diagnosis::name_of(Reason::kNotServed) ||
         reason == diagnosis::name_of(Reason::kCallsFailing) ||
         reason == diagnosis::name_of(Reason::kStandbyAtRisk) ||
         reason == diagnosis::name_of(Reason::kFailoverNeeded) ||
         reason == diagnosis::name_of(Reason::kFailedOver) ||
         reason == diagnosis::name_of(Reason::kNotDelivering) ||
         reason == diagnosis::name_of(Reason::kRestarted) ||
         std::ranges::count(diagnosis::kRequestReasons, reason, diagnosis::name_of) > 0;
}

class ProblemReader {
 public:
  explicit ProblemReader(Trial& trial)
      : trial_(trial),
        former_view_(trial.fork.admin(), trial.fork.start(),
                     {.now = trial.fork.admin().now_ns() / 1'000'000'000}),
        view_(trial.fork.admin(), Revision(),
              {.now = trial.fork.admin().now_ns() / 1'000'000'000}) {}

  void read(const ProblemHistory& history) {
    const Object& any = history.written.empty() ? history.before : history.written.back();
    const auto* named = get(diagnosis::spec_of(any), &ProblemSpec::subject);
    if (named == nullptr || needs_real_agents(reason_of(any))) return;
    const schema::KindInfo* kind = kind_of_owner(
        trial_.fork.admin().kinds(), text_of(named->api_version()), text_of(named->kind()));
    if (kind == nullptr) return;
    ObjectKey subject{kind, std::string(any.ns()), string_of(named->name())};
    std::string_view before = reason_of(history.before), now = reason_of(history.now);
    if (!history.before || (history.now && before != now)) return opens(subject, history);
    auto span = trial_.record.spans.find({subject, string_of(named->uid())});
    bool expires = span != trial_.record.spans.end() && span->second.was_expiring();
    if (!history.now && (!expires || trial_.written.contains(subject))) ends(subject, before);
  }

  // A Problem that is open already shows no further fault of its workload. `pod` is a new one.
  void read_hidden_fault(const Object& pod) {
    ObjectKey subject = trial_.workload_of(pod), key = diagnosis::problem_key(subject);
    if (!trial_.written.contains(subject) || opened_.contains(subject) || !trial_.last_known(key))
      return;
    std::optional<Finding> finding = diagnosis::diagnose(view_, pod);
    if (!finding) return;
    opened_.insert(subject);
    finding->subject = subject;
    finding->impact = "New Pods fail";
    std::string text = lasting_text(trial_, *finding) + " It has a Problem already.";
    auto [before, after] = ready_pods_of(subject);
    if (before != after)
      text += fmt::format(" Its ready Pods {} go from {} to {}.", kWould, before, after);
    std::string_view reason = diagnosis::name_of(finding->reason);
    bool repairs_in_part = after > before && reason == reason_of(trial_.last_known(key));
    Note& note = trial_.note("ProblemStays", repairs_in_part ? Level::kWarning : Level::kProblem,
                             subject, text);
    note.consequence.reason = reason;
    add_doubts(finding, &note);
  }

  // Reports a Problem that is open before and after. `more_idle`: how many more Pods of the subject
  // aren't ready.
  void read_lasting(const ObjectKey& subject, int more_idle) {
    ObjectKey key = diagnosis::problem_key(subject);
    Object problem = opened_.contains(subject) ? Object() : trial_.last_known(key);
    if (!problem) return;
    std::optional<verdict::Subject> both = compared(subject);
    bool fails = both && both->before.finding && verdict::is_worse(*both);
    bool is_expected =
        !trial_.lost_node.empty() && subject.kind->builtin_resource() == "daemonsets";
    std::optional<Finding> finding =
        (fails || more_idle > 0) && !is_expected ? present_finding(subject) : std::nullopt;
    if (!finding && !trial_.written.contains(subject)) return;
    if (needs_real_agents(reason_of(problem))) return;
    Note& note = trial_.note(
        "ProblemStays", finding ? Level::kProblem : Level::kWarning, subject,
        finding ? lasting_text(trial_, *finding) + " That is worse than its present Problem."
                : fmt::format("The Problem of {} ({}) {} stay.", trial_.name(subject),
                              printable(reason_of(problem)), kWould));
    note.consequence.reason = reason_of(problem);
    add_doubts(finding, &note);
  }

  const Status& status() const { return view_.status() ? former_view_.status() : view_.status(); }

 private:
  // Returns what the workload's status counts before the change and after it.
  std::pair<int64_t, int64_t> ready_pods_of(const ObjectKey& workload) {
    auto ready = [](const Object& one) {
      auto status = codec::part_to_value(one.kind(), one.bytes(), "status");
      return number_in(status, "readyReplicas") + number_in(status, "numberReady");
    };
    for (const Span* span : trial_.record.of(*workload.kind)) {
      if (span->first && !span->deleted && span->last.key() == workload)
        return {ready(span->first), ready(span->last)};
    }
    return {};
  }

  // Returns the subject before and after the change, as a guard would compare it.
  std::optional<verdict::Subject> compared(const ObjectKey& key) {
    if (comparisons_++ >= kMaxDiagnoses) return std::nullopt;
    auto standing = [&](diagnosis::View& view) {
      return releases::object_state_of(view, view.find(key).value_or(Object()));
    };
    verdict::Subject out;
    out.watched.any_reason = true;
    out.before = standing(former_view_);
    out.now = standing(view_);
    return out;
  }

  // Whether a guard would let the Problem pass: the workload ends no worse than it began, and has
  // kept serving meanwhile.
  bool passes(const ObjectKey& subject, const ProblemHistory& history) {
    if (trial_.empties_node || !verdict::can_restart(*subject.kind)) return false;
    std::optional<verdict::Subject> both = compared(subject);
    return both && both->now.object &&
           both->now.finding.has_value() == static_cast<bool>(history.now) &&
           !verdict::is_worse(*both) &&
           (both->before.serving == 0 || std::ranges::none_of(history.written, is_outage));
  }

  std::optional<Finding> present_finding(const ObjectKey& subject) {
    std::optional<Object> object;
    if (diagnoses_++ < kMaxDiagnoses) object = view_.find(subject);
    return object && *object ? diagnosis::diagnose_for_list(view_, *object) : std::nullopt;
  }

  std::string recorded_text(const ObjectKey& subject, const ProblemHistory& history) const {
    auto worst = std::ranges::find_if(history.written, is_outage);
    return fmt::format(
        "{} {} have a Problem{}: {}.", trial_.name(subject), kWould,
        history.now ? "" : " " + for_how_long(history.open_ns),
        as_clause(impact_of(worst == history.written.end() ? history.written.back() : *worst)));
  }

  // Whether a program that the fork lacks may supply what the finding misses: a scheduler, or the
  // operator or Job of an object in the change that mentions the missing name.
  bool awaits_program(const Finding& finding) {
    if (finding.message.ends_with(diagnosis::kNotPlaced)) return true;
    if (!finding.missing) return false;
    if (finding.reason == Reason::kCertificateFailed) return true;
    return std::ranges::any_of(trial_.written, [&](const ObjectKey& key) {
      Object object = trial_.last_known(key);
      if (!object || key.ns != finding.missing->ns) return false;
      if (key == finding.subject) {
        return finding.missing->kind->confidential &&
               (object.annotation("cert-manager.io/cluster-issuer") ||
                object.annotation("cert-manager.io/issuer"));
      }
      if (!diagnosis::is_custom(*key.kind) && key.kind->builtin_resource() != "jobs") return false;
      if (trial_.record.problems.contains(diagnosis::problem_key(key))) return false;
      return has_phrase(boost::json::serialize(codec::to_value(*key.kind, object.bytes())),
                        finding.missing->name);
    });
  }

  void add_doubts(const std::optional<Finding>& finding, Note* note) {
    plan::Consequence& c = note->consequence;
    note->depends_on_placement = is_one_of(c.reason, {Reason::kUnschedulable});
    // Containers fail in a fork only as others have failed before.
    if (diagnosis::is_restart_reason(c.reason) ||
        is_one_of(c.reason, {Reason::kImageUnavailable}) ||
        (is_one_of(c.reason, {Reason::kDeletionStuck}) && awaits_operator()))
      c.certain = false;
    if (!finding || !awaits_program(*finding)) return;
    c.certain = false;
    c.level = Level::kWarning;
    c.text += " That depends on a program that isn't rehearsed.";
  }

  static bool is_outage(const Object& problem) {
    return has_phrase(impact_of(problem), phrase::kNoneServes);
  }

  // Every loss opens the node's Problem, and one for each workload with a Pod on it. A workload
  // survives if it keeps serving and gets its Pods back.
  Level level_of(const ObjectKey& subject, const ProblemHistory& history) {
    if (passes(subject, history)) return history.now ? Level::kWarning : Level::kInfo;
    auto is_of_loss = [](const Object& p) { return is_one_of(reason_of(p), {Reason::kNodeLost}); };
    if (trial_.lost_node.empty() || !std::ranges::all_of(history.written, is_of_loss))
      return Level::kProblem;
    std::string_view resource = subject.kind->builtin_resource();
    if (resource == "nodes" || resource == "daemonsets") return Level::kInfo;
    bool survives =
        !history.now && resource != "pods" && std::ranges::none_of(history.written, is_outage);
    return survives ? Level::kWarning : Level::kProblem;
  }

  // Whether a deletion waits for a finalizer that a program outside the fork may remove.
  bool awaits_operator() const {
    return std::ranges::any_of(trial_.record.spans, [](const auto& entry) {
      const Span& span = entry.second;
      return span.is_removed() && !span.deleted &&
             std::ranges::any_of(strings_of(span.last.meta().finalizers()), is_foreign_finalizer);
    });
  }

  void opens(const ObjectKey& subject, const ProblemHistory& history) {
    opened_.insert(subject);
    std::optional<Finding> finding = history.now ? present_finding(subject) : std::nullopt;
    Note& note =
        trial_.note("ProblemOpens", level_of(subject, history), subject,
                    finding ? lasting_text(trial_, *finding) : recorded_text(subject, history));
    note.consequence.reason = reason_of(history.written.back());
    note.consequence.certain = !is_of_containers(reason_of(history.before));
    add_doubts(finding, &note);
  }

  void ends(const ObjectKey& subject, std::string_view reason) {
    std::optional<Object> object = view_.find(subject);
    // A Pod that starts may have a fault that only a node shows.
    auto starts = [&](const Span* span) {
      return span->last.ns() == subject.ns && !span->is_leaving() &&
             (!span->first || span->first.field("status.phase") == "Pending");
    };
    bool unknown =
        object && *object &&
        (is_of_containers(reason) ||
         std::ranges::any_of(trial_.record.of(schema::builtin_kind("", "pods")), starts));
    Note& note = trial_.note(
        "ProblemEnds", Level::kGood, subject,
        fmt::format("The Problem of {} ({}) {} end{}.", trial_.name(subject), printable(reason),
                    kWould, unknown ? ", if the new containers work" : ""));
    note.consequence.reason = reason;
    note.consequence.certain = !unknown;
  }

  Trial& trial_;
  diagnosis::SourceView former_view_, view_;  // before the change, and now
  size_t diagnoses_ = 0, comparisons_ = 0;
  std::set<ObjectKey> opened_;  // the subjects with a note
};

}  // namespace

std::string witness_of(Trial& trial, const Finding& finding) {
  Sight& sight = trial.sight();
  if (finding.pod && !sight.reads(finding.pod.key())) return "";
  for (const auto& key : {finding.related, finding.missing}) {
    if (key && !sight.reads(*key)) return "";
  }
  auto lists = [&](std::string_view group, std::string_view resource) {
    return sight.lists(schema::builtin_kind(group, resource), "");
  };
  if (finding.reason == Reason::kUnschedulable)
    return printable(placement_gist(finding.message, lists("", "nodes")));
  if (finding.reason == Reason::kCannotStart && !(lists("", "nodes") && lists("", "pods")))
    return "";
  std::string_view message = finding.message;
  if (finding.reason == Reason::kPodsRefused || finding.reason == Reason::kCannotStart) {
    for (const char* resource : {"validatingadmissionpolicies", "mutatingadmissionpolicies"}) {
      const auto* kind =
          schema::builtin_registry().by_resource("admissionregistration.k8s.io", resource);
      if (kind != nullptr && !sight.lists(*kind, "") && !trial.list(*kind, "").empty()) return "";
    }
  }
  // The name of a refused Pod is random.
  if (size_t at = message.find(phrase::kIsForbidden); at != std::string_view::npos)
    message.remove_prefix(at + std::string_view(phrase::kIsForbidden).size());
  return printable(trimmed(message, ". "));
}

void note_problems(Trial& trial) {
  ProblemReader reader(trial);
  for (const auto& entry : trial.record.problems) reader.read(entry.second);
  auto is_idle = [](const Object& pod) {
    diagnosis::Moment any;
    diagnosis::PodState state = pod ? diagnosis::state_of(pod, any) : diagnosis::PodState();
    return state.live && !state.working ? 1 : 0;
  };
  std::map<ObjectKey, int> more_idle;
  for (const ObjectKey& key : trial.written) more_idle[key] = 0;
  for (const Span* span : trial.record.of(schema::builtin_kind("", "pods"))) {
    if (!span->first && !span->is_leaving()) reader.read_hidden_fault(span->last);
    more_idle[trial.workload_of(span->last)] +=
        (span->deleted ? 0 : is_idle(span->last)) - is_idle(span->first);
  }
  for (const auto& [subject, count] : more_idle) reader.read_lasting(subject, count);
  if (trial.status) trial.status = reader.status();
}

}  // namespace kubus::rehearsal
