#include "services/history/verdict/trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <ratio>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/explanation.h"
#include "services/history/explanation/request_findings.h"
#include "services/history/kept/gauges.h"

namespace kubus::verdict {
namespace {

using Phase = PodFacts::Phase;

// Returns an empty object if there is none.
Result<Object> object_at(inquiry::Source& source, const ObjectKey& key, Revision at) {
  auto found = inquiry::read_objects(source, {key.kind, key.ns, {key.name}}, "", "", at);
  if (!found)
    return found.error().code == Code::kNotFound ? Result<Object>(Object()) : found.error();
  return found->front();
}

// Returns the keys of the open Problems in these namespaces; nullopt: the reader may not list them.
Result<std::optional<std::set<ObjectKey>>> open_problems(inquiry::Source& source,
                                                         const std::set<std::string>& namespaces) {
  std::set<ObjectKey> out;
  for (const std::string& ns : namespaces) {
    const auto& kind =
        schema::builtin_kind("kubus.io", ns.empty() ? "clusterproblems" : "problems");
    auto open = inquiry::read_objects(source, {&kind, ns, {}}, "", "", Revision());
    if (!open && open.error().code == Code::kForbidden) return std::optional<std::set<ObjectKey>>();
    if (!open) return open.error();
    for (const Object& problem : *open) out.insert(problem.key());
  }
  return std::optional(std::move(out));
}

boost::json::value template_of(const Object& workload) {
  return value_in(codec::part_to_value(workload.kind(), workload.bytes(), "spec"), "template");
}

std::set<std::string> namespaces_of(const Facts& facts) {
  std::set<std::string> out;
  for (const auto& [key, subject] : facts.subjects) out.insert(key.ns);
  return out;
}

// Whether operators or machines report in the object's status how far they have followed it.
bool reports_progress(const schema::KindInfo& kind) {
  return diagnosis::is_custom(kind) || kind.builtin_resource() == "clustersettings";
}

// The result has no object if the history lacks that state.
Result<Standing> standing_at(inquiry::Source& source, const ObjectKey& key, PastState at,
                             bool patient) {
  auto object = object_at(source, key, at.revision);
  diagnosis::SourceView view(source, at.revision, {.now = at.time, .patient = patient});
  Standing out = object ? standing_of(view, *object) : Standing();
  Status read = object ? view.status() : Status(object.error());
  if (!read && read.error().code != Code::kExpired) return read.error();
  return out;
}

bool has_new_template(const Subject& subject, const Object& workload) {
  return !subject.before.object || template_of(subject.before.object) != template_of(workload);
}

// A Deployment that gets a template and more replicas at once first adds Pods of the former one.
bool is_former_version(const std::string& version, const Object& workload, const Subject& subject) {
  const Standing& before = subject.before;
  return before.updated > 0 && !before.pods.empty() &&
         std::ranges::count(before.pods, version, &PodFacts::version) == std::ssize(before.pods) &&
         has_new_template(subject, workload);
}

// Records the version of the change's Pods, unless such Pods have served all along.
void note_version(const std::string& version, const Object& workload, Subject* subject) {
  auto same_template = [&](const PodFacts& one) {
    return one.phase == Phase::kWorking && one.version == version;
  };
  if (version.empty() || std::ranges::any_of(subject->before.pods, same_template)) return;
  if (is_former_version(version, workload, *subject)) return;
  subject->version = version;
  subject->version_at = workload.revision();
}

// Records a Pod that has come since the change. Until a takeover, the first one shows the version.
void note_new_pod(const PodFacts& pod, const Object& workload, Subject* subject) {
  if (subject->version.empty() && !subject->taken) note_version(pod.version, workload, subject);
  if (pod.version != subject->version || pod.version.empty()) return;
  subject->new_pods.try_emplace(pod.name, pod.created);
  subject->served |= pod.phase == Phase::kWorking;
}

// The change's Pods can come and go between two looks, or before the first look of a new leader.
// The next Pods are then those of the later release, so only the history knows the change's own.
Status read_takeover(inquiry::Source& source, const ObjectKey& key, PastState at,
                     Subject* subject) {
  auto then = standing_at(source, key, at, true);
  if (!then || !then->object) return then ? Status() : then.error();
  // The last look has seen the later release before its caller knew of it.
  if (subject->version_at > at.revision) {
    subject->version.clear();
    subject->new_pods.clear();
    subject->served = false;
  }
  const Standing& before = subject->before;
  if (has_new_template(*subject, then->object)) {
    for (const PodFacts& pod : then->pods) {
      if (pod.phase != Phase::kEnding &&
          std::ranges::count(before.pods, pod.uid, &PodFacts::uid) == 0)
        note_new_pod(pod, then->object, subject);
    }
    // Without a probe, a Pod is ready for a moment before each crash.
    auto own = then->pods | std::views::filter([&](const PodFacts& pod) {
                 return pod.version == subject->version;
               });
    auto has_crashed = [](const PodFacts& pod) {
      return pod.ended_at != 0 && pod.phase != Phase::kWorking;
    };
    if (!own.empty() && std::ranges::all_of(own, has_crashed)) subject->served = false;
    subject->overtaken =
        then->wanted > 0 && then->updated == 0 && !then->replaced && !then->untried;
  }
  subject->taken = then->object;
  return {};
}

// Whether a workload that was taken over has the change's template. The revert of a configuration
// restarts it, which changes the template's annotations.
bool has_own_template(const Subject& subject, const Look& look) {
  const boost::json::value own = template_of(subject.taken),
                           present = template_of(subject.now.object);
  return look.returned ? value_in(own, "spec") == value_in(present, "spec") : own == present;
}

// Separates the change of a workload from the releases before and after it.
Status read_other_releases(inquiry::Source& source, diagnosis::View& present, const Look& look,
                           Subject* subject) {
  const ObjectKey key = subject->now.object.key();
  if (!subject->taken && look.taken.contains(key)) {
    if (Status s = read_takeover(source, key, look.taken.at(key), subject); !s) return s;
  }
  if (subject->taken && (subject->version.empty() || look.returned) &&
      has_new_template(*subject, subject->taken) && has_own_template(*subject, look))
    note_version(present_version(present, subject->now), subject->now.object, subject);
  subject->served_earlier = false;
  if (!look.undecided.contains(key) || subject->before.serving > 0) return {};
  auto earlier = standing_at(source, key, look.undecided.at(key), true);
  if (!earlier) return earlier.error();
  subject->served_earlier = earlier->serving > 0;
  return {};
}

}  // namespace

Trial::Trial(inquiry::Events change, const WatchList& watched) : change_(std::move(change)) {
  facts_.changed_at = change_.front()->time() / std::nano::den;
  for (const kit::EventView& event : change_) {
    // Helm writes the chart's version into the labels of all objects.
    auto is_label = [](const std::string& path) { return path.starts_with("metadata.labels"); };
    if (event->type() != wire::EventType::Modified ||
        !std::ranges::all_of(strings_of(event->changed()), is_label))
      facts_.written.insert(key_of_change(event));
    facts_.deleted.erase(key_of_change(event));
    if (event->type() == wire::EventType::Deleted) facts_.deleted.insert(key_of_change(event));
  }
  for (const auto& [key, one] : watched) facts_.subjects[key].watched = one;
}

void Trial::resume(int64_t at, const std::set<ObjectKey>& touched) {
  if (at <= facts_.resumed_at) return;
  facts_.resumed_at = at;
  for (auto& [key, subject] : facts_.subjects) {
    if (!touched.contains(key)) continue;
    subject.resumed = true;
    subject.finished_at = 0;
  }
}

Result<Verdict> Trial::look(inquiry::Source& source, const Look& look) {
  constexpr int64_t kExplainSeconds = 10;
  facts_.now = source.now_ns() / std::nano::den;
  facts_.time_is_over = look.time_is_over;
  facts_.sound_rules = look.sound_rules;
  facts_.awake_since = look.awake_since;
  facts_.follows_bad = look.follows_bad;
  if (!look.time_is_over || facts_.over_at == 0)
    facts_.over_at = look.time_is_over ? facts_.now : 0;
  unchecked_.clear();
  if (Status s = read_subjects(source, look); !s) return s.error();
  read_figures(source, look.gauges);
  std::erase_if(explained_at_,
                [&](const auto& one) { return facts_.now - one.second >= kExplainSeconds; });
  std::erase_if(facts_.excused, [&](const ObjectKey& key) { return !explained_at_.contains(key); });
  for (;;) {
    Verdict out = judge(facts_);
    if (out.outcome <= Outcome::kWaiting || explained_at_.contains(*out.subject)) return out;
    auto other = has_other_cause(source, out, look.gauges);
    if (!other) return other.error();
    explained_at_[*out.subject] = facts_.now;
    if (*other) facts_.excused.insert(*out.subject);
  }
}

// A change of a webhook watches all workloads of the cluster. So those that it doesn't roll out are
// read only while they have a Problem.
Status Trial::read_subjects(inquiry::Source& source, const Look& look) {
  auto problems = open_problems(source, namespaces_of(facts_));
  if (!problems) return problems.error();
  diagnosis::SourceView view(source, Revision(), {.now = facts_.now});
  for (auto& [key, subject] : facts_.subjects) {
    bool own = subject.watched.changed || !subject.watched.configuration.empty();
    bool at_rest =
        !own || (subject.finished_at != 0 && !look.time_is_over && !reports_progress(*key.kind));
    if (at_rest && !subject.now.finding && *problems &&
        !(*problems)->contains(diagnosis::problem_key(key)))
      continue;
    auto object = object_at(source, key, Revision());
    if (!object && object.error().code == Code::kForbidden) {
      unchecked_.push_back(object.error().message);
      continue;
    }
    if (!object) return object.error();
    if (Status s = read_before(source, key, &subject); !s) return s;
    bool was_untried = std::exchange(subject.now, standing_of(view, *object)).untried;
    // Somebody has resumed the workload or deleted its old Pods, so its rollout begins only now.
    if (was_untried && !subject.now.untried) {
      subject.finished_at = 0;
      subject.advanced_at = facts_.now;
    }
    if (own && *object && can_restart(*key.kind)) {
      if (Status s = read_other_releases(source, view, look, &subject); !s) return s;
    }
    if (!view.status()) return view.status();
    if (*object && own)
      subject.rolls |=
          (can_restart(*key.kind) || reports_progress(*key.kind)) &&
          (!subject.before.object || subject.before.object.generation() != object->generation());
    subject.undone = subject.watched.gets_new_pods && can_restart(*key.kind) && *object &&
                     subject.before.object &&
                     template_of(*object) == template_of(subject.before.object) && subject.rolls &&
                     !subject.version.empty();
    note_progress(key, look, &subject);
  }
  if (std::ranges::count(view.denied(), &schema::builtin_kind("", "pods")) > 0)
    return Error(Code::kForbidden, "a verdict needs the right to list pods");
  return {};
}

Status Trial::read_before(inquiry::Source& source, const ObjectKey& key, Subject* subject) {
  if (read_.contains(key)) return {};
  Revision before(change_.front().revision().value() - 1);
  auto found = standing_at(source, key, {before, facts_.changed_at}, false);
  if (!found) return found.error();
  // Without the earlier state, every finding is new.
  subject->before = *std::move(found);
  read_.insert(key);
  return {};
}

void Trial::note_start(const PodFacts& pod, const Look& look, Subject* subject) const {
  // Only a reboot gives a new sandbox to a Pod that has run before.
  bool has_run = pod.sandbox_at > std::max(facts_.changed_at, subject->finished_at) &&
                 pod.created <= (subject->rolls ? subject->finished_at : facts_.changed_at);
  bool was_off = look.awake_since > facts_.changed_at && pod.created < look.awake_since &&
                 pod.sandbox_at >= look.awake_since - 1;
  // The clock has been set back since, and the pause after that "reboot" could last for days.
  bool lies_ahead = pod.sandbox_at > facts_.now + kRebootSeconds;
  if ((has_run || was_off) && !lies_ahead)
    subject->rebooted_at = std::max(subject->rebooted_at, pod.sandbox_at);
  if (pod.phase == Phase::kStarting &&
      pod.created > std::max(facts_.changed_at, subject->rolls ? subject->finished_at : 0) &&
      facts_.now < pod.created + subject->now.deadline_seconds)
    subject->grew_at = facts_.now;
}

void Trial::note_progress(const ObjectKey& key, const Look& look, Subject* subject) const {
  // A scheduler needs a moment to use the room that a Pod has left.
  constexpr int64_t kAftermathSeconds = 5;
  const Standing &before = subject->before, &now = subject->now;
  bool job = key.kind->builtin_resource() == "jobs";
  if (!now.finished && (job ? !now.finding : diagnosis::is_custom(*key.kind)))
    subject->moved_at = facts_.now;
  int64_t last_ready = 0;
  for (const PodFacts& pod : now.pods) {
    note_start(pod, look, subject);
    // A StatefulSet reuses the name for the Pod of a later release.
    if (pod.version != subject->version && pod.phase != Phase::kEnding)
      subject->new_pods.erase(pod.name);
    if (!subject->rolls || subject->finished_at != 0) continue;
    bool known = std::ranges::count(before.pods, pod.uid, &PodFacts::uid) > 0;
    if (pod.phase == Phase::kEnding || (pod.phase == Phase::kStarting && !known))
      subject->moved_at = std::max(subject->moved_at, facts_.now + kAftermathSeconds);
    if (known || pod.phase == Phase::kEnding) continue;
    if (pod.phase == Phase::kWorking) last_ready = std::max(last_ready, pod.ready_at);
    subject->advanced_at = std::max({subject->advanced_at, pod.created, last_ready});
    if (look.held.contains(key) && pod.phase == Phase::kWorking) subject->advanced_at = facts_.now;
    note_new_pod(pod, now.object, subject);
  }
  if (last_ready != 0)
    subject->moved_at =
        std::max(subject->moved_at, last_ready + now.min_ready_seconds + kAftermathSeconds);
  // A Pod that fitted nowhere before needn't fit now.
  bool as_far_as_before = now.replaced && now.finding && now.serving > 0 && !is_worse(*subject);
  if (!now.finished && reports_progress(*key.kind)) subject->finished_at = 0;
  if (subject->finished_at == 0 && (now.finished || as_far_as_before))
    subject->finished_at = last_ready != 0 ? last_ready : facts_.now;
}

void Trial::read_figures(inquiry::Source& source, kept::Gauges* gauges) {
  constexpr int64_t kPastSeconds = 300;
  facts_.figures.clear();
  kept::Query query{
      .until_ns = source.now_ns(), .step_seconds = requests::kIntervalSeconds, .detailed = true};
  std::set<std::string> namespaces;
  for (const auto& [key, subject] : facts_.subjects) {
    if (subject.watched.has_requests()) namespaces.insert(key.ns);
  }
  for (const std::string& ns : namespaces) {
    if (ns.empty() || gauges == nullptr) continue;
    auto measured = gauges->requests(ns, query, (facts_.changed_at - kPastSeconds) / 60 * 60);
    if (!measured) {
      unchecked_.push_back(fmt::format("the requests in {}: {}", ns, measured.error().message));
      continue;
    }
    for (const std::string& line : measured->missing)
      unchecked_.push_back("the requests of " + line);
    std::ranges::move(measured->figures, std::back_inserter(facts_.figures));
  }
  for (const requests::Figures& one : facts_.figures) {
    if (facts_.limits.contains(one.route)) continue;
    auto route = object_at(source, explanation::route_key(one.route), Revision());
    facts_.limits[one.route] = requests::limits_in(
        route && *route ? route->annotation(requests::kLimitsAnnotation).value_or("") : "");
  }
}

Result<bool> Trial::has_other_cause(inquiry::Source& source, const Verdict& verdict,
                                    kept::Gauges* gauges) const {
  using explanation::Certainty;
  auto why = explanation::explain(source, *verdict.subject, {.way_back = false, .gauges = gauges});
  if (!why && (why.error().code == Code::kUnavailable || why.error().code == Code::kTimeout))
    return why.error();
  if (!why || why->state != explanation::Explanation::State::kProblem) return false;
  if (!why->cause && why->root && !facts_.subjects.contains(*why->root) &&
      why->certainty == Certainty::kNoChange)
    return true;
  // The old image is on the nodes, so a revert also helps while a registry is down.
  if (!why->cause)
    return why->fault != explanation::Fault::kNone &&
           verdict.reason != diagnosis::name_of(diagnosis::Reason::kImageUnavailable);
  uint64_t revision = why->cause->revision;
  auto is_cause = [&](const kit::EventView& e) { return e.revision().value() == revision; };
  if (std::ranges::any_of(change_, is_cause) || why->cause->by_cluster) return false;
  if (facts_.resumed_at != 0 && why->cause->time_ns / std::nano::den <= facts_.resumed_at)
    return false;
  // Too few requests show a fault that began just before the change, but its explanation does.
  constexpr int64_t kJustBeforeSeconds = 10;
  if (why->since_ns != 0 &&
      why->since_ns / std::nano::den + requests::kIntervalSeconds <= facts_.changed_at &&
      requests::is_route(verdict.subject->kind->builtin_resource()) &&
      why->since_ns / std::nano::den + kJustBeforeSeconds > facts_.changed_at &&
      !facts_.written.contains(why->cause->object) && !facts_.follows_bad)
    return true;
  // A proof counts as likely once it is passed on from a backend to its callers.
  bool proven = why->certainty == Certainty::kRecorded || why->root;
  return proven && revision > change_.front().revision().value();
}

}  // namespace kubus::verdict
