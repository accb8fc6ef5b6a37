#include "services/history/verdict/observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <ratio>
#include <utility>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/explanation.h"
#include "services/history/explanation/place/traffic.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/kept/gauges.h"

namespace kubus::verdict {
namespace {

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

// The result has no object if the history lacks that state.
Result<releases::ObjectState> object_state_at(inquiry::Source& source, const ObjectKey& key,
                                              PastState at, bool patient) {
  auto object = object_at(source, key, at.revision);
  diagnosis::SourceView view(source, at.revision, {.now = at.time, .patient = patient});
  releases::ObjectState out =
      object ? releases::object_state_of(view, *object) : releases::ObjectState();
  Status read = object ? view.status() : Status(object.error());
  if (!read && read.error().code != Code::kExpired) return read.error();
  return out;
}

// Helm writes the chart's version into the labels of all objects.
bool changes_only_labels(const kit::EventView& event) {
  auto is_label = [](const std::string& path) { return path.starts_with("metadata.labels"); };
  return event->type() == wire::EventType::Modified &&
         std::ranges::all_of(strings_of(event->changed()), is_label);
}

bool is_unreadable(const Error& error) {
  return error.code == Code::kExpired || error.code == Code::kForbidden ||
         error.code == Code::kNotFound;
}

// Whether the change itself can make the object's controller work.
bool is_followed(const ObjectKey& key, const Subject& subject) {
  return (subject.watched.changed || !subject.watched.configuration.empty()) &&
         releases::reports_progress(*key.kind);
}

// Returns the workload of a Pod, or else the Pod. A ReplicaSet is named after its Deployment.
ObjectKey workload_key(const Object& pod) {
  const auto* owner = controller_reference(pod);
  if (owner == nullptr) return pod.key();
  std::string kind = string_of(owner->kind()), name = string_of(owner->name());
  if (kind == "ReplicaSet") {
    kind = "Deployment";
    name = name.substr(0, name.rfind('-'));
  } else if (kind != "StatefulSet" && kind != "DaemonSet") {
    return pod.key();
  }
  return {&schema::builtin_kind("apps", kind), std::string(pod.ns()), name};
}

}  // namespace

Observer::Observer(inquiry::Events change, const WatchList& watched, std::optional<Tester> tester)
    : change_(std::move(change)),
      tester_(std::move(tester)),
      read_to_(change_.front().revision().value() - 1) {
  facts_.changed_at = change_.front()->time() / std::nano::den;
  for (const kit::EventView& event : change_) {
    if (!changes_only_labels(event)) facts_.written.insert(key_of_change(event));
    facts_.deleted.erase(key_of_change(event));
    if (event->type() == wire::EventType::Deleted) facts_.deleted.insert(key_of_change(event));
  }
  for (const auto& [key, one] : watched) facts_.subjects[key].watched = one;
}

Result<Verdict> Observer::poll(inquiry::Source& source, const Poll& poll) {
  constexpr int64_t kExplainSeconds = 10;
  // The clock of a pipeline's machine can be behind the store's, which has dated the change.
  lag_ns_ = std::max(lag_ns_, change_.back()->time() - source.now_ns());
  facts_.now = (source.now_ns() + lag_ns_) / std::nano::den;
  facts_.time_is_over = poll.time_is_over;
  facts_.leading_since = poll.leading_since;
  facts_.running_since = poll.running_since;
  facts_.job_wait_seconds = poll.job_wait_seconds.value_or(releases::kUsualDeadlineSeconds);
  facts_.follows_bad = poll.earlier.is_bad;
  if (!poll.time_is_over) facts_.over_at = 0;
  if (poll.time_is_over && facts_.over_at == 0) facts_.over_at = facts_.now;
  unchecked_.clear();
  if (Status s = read_subjects(source, poll); !s) return s.error();
  if (tester_) {
    for (const test_requests::Plan& plan : poll.earlier.tests) tester_->inherit(plan);
    tester_->test(poll.send, &facts_);
  }
  read_figures(source, poll.gauges);
  std::erase_if(explained_at_,
                [&](const auto& one) { return facts_.now - one.second >= kExplainSeconds; });
  std::erase_if(facts_.excused, [&](const ObjectKey& key) { return !explained_at_.contains(key); });
  for (;;) {
    Verdict out = judge(facts_);
    if (out.outcome <= Outcome::kWaiting || explained_at_.contains(*out.subject)) return out;
    if (out.reason == name_of(diagnosis::Reason::kCallsFailing)) {
      if (Status s = find_other_change(source, out.subject->ns); !s) return s.error();
    } else if (tester_) {
      if (Status s = find_other_change(source, tester_->ns()); !s) return s.error();
    }
    auto other = has_other_cause(source, out, poll);
    if (!other) return other.error();
    explained_at_[*out.subject] = facts_.now;
    if (*other) facts_.excused.insert(*out.subject);
  }
}

// A change of a webhook watches all workloads of the cluster. So an object is read only while
// something happens to it, and a changed one also at the end.
Result<std::vector<ObjectKey>> Observer::subjects_to_read(inquiry::Source& source) {
  std::set<std::string> namespaces;
  for (const auto& [key, subject] : facts_.subjects) namespaces.insert(key.ns);
  auto problems = open_problems(source, namespaces);
  if (!problems) return problems.error();
  std::vector<ObjectKey> out;
  for (const auto& [key, subject] : facts_.subjects) {
    const bool is_own = subject.watched.changed || !subject.watched.configuration.empty();
    const bool is_active = !logs_.contains(key) || !subject.now.finished ||
                           subject.rollout.is_under_way() || with_events_.contains(key);
    if ((is_own && (is_active || facts_.time_is_over)) || subject.now.finding || !*problems ||
        (*problems)->contains(diagnosis::problem_key(key)))
      out.push_back(key);
  }
  return out;
}

Status Observer::read_subjects(inquiry::Source& source, const Poll& poll) {
  auto keys = subjects_to_read(source);
  if (!keys) return keys.error();
  diagnosis::SourceView view(source, Revision(), {.now = facts_.now});
  for (const ObjectKey& key : *keys) {
    auto object = object_at(source, key, Revision());
    if (!object && object.error().code == Code::kForbidden) {
      unchecked_.push_back(object.error().message);
      continue;
    }
    if (!object) return object.error();
    if (Status s = read_before(source, key, poll.earlier); !s) return s;
    facts_.subjects.at(key).now = releases::object_state_of(view, *object);
  }
  // The history comes second, so that it has all that has led to these states.
  if (Status s = read_history(source); !s) return s;
  for (const auto& [key, log] : logs_) derive_rollout(view, key, poll);
  if (std::ranges::count(view.denied(), &schema::builtin_kind("", "pods")) > 0)
    return Error(Code::kForbidden, "a verdict needs the right to list pods");
  return view.status();
}

Status Observer::read_before(inquiry::Source& source, const ObjectKey& key,
                             const EarlierReleases& earlier) {
  Subject& subject = facts_.subjects.at(key);
  if (!logs_.contains(key)) {
    const Revision before(change_.front().revision().value() - 1);
    auto found = object_state_at(source, key, {before, facts_.changed_at}, false);
    if (!found) return found.error();
    // Without the earlier state, every finding is new.
    subject.before = *std::move(found);
    releases::RolloutLog& log = logs_[key];
    for (const releases::PodFacts& pod : subject.before.pods) log.add_pod(pod, facts_.changed_at);
  }
  subject.served_earlier = false;
  if (!earlier.undecided.contains(key)) return {};
  auto then = object_state_at(source, key, earlier.undecided.at(key), true);
  if (!then) return then.error();
  subject.served_earlier = then->serving > 0;
  return {};
}

// Where the history is compacted or may not be read, the logs get only what the polls see.
Status Observer::read_history(inquiry::Source& source) {
  constexpr size_t kNameStart = 40;  // which the name of a Pod has of its workload's
  std::set<bus::LaneId> lanes;
  std::set<std::string> names;
  for (const auto& [key, subject] : facts_.subjects) {
    if (!is_followed(key, subject)) continue;
    names.insert(key.name.substr(0, kNameStart));
    lanes.insert({key.kind->group, key.kind->resource, key.ns, "", ""});
    if (can_restart(*key.kind)) lanes.insert({"", "pods", key.ns, "", ""});
  }
  if (lanes.empty()) return {};
  auto range = inquiry::history_range(source);
  if (!range) return range.error();
  std::vector<uint64_t> revisions;
  for (const bus::LaneId& lane : lanes) {
    Status read = inquiry::each_event(source, lane, {read_to_, range->newest}, [&](const auto& e) {
      auto begins_name = [&](const std::string& start) {
        return text_of(e->name()).starts_with(start);
      };
      if (std::ranges::any_of(names, begins_name)) revisions.push_back(e.revision().value());
      return Status();
    });
    if (!read && !is_unreadable(read.error())) return read;
  }
  std::ranges::sort(revisions);
  auto events = inquiry::events_with_objects(source, revisions);
  if (!events) return events.error();
  with_events_.clear();
  for (const kit::EventView& event : *events) record(event);
  read_to_ = range->newest;
  return {};
}

void Observer::record(const kit::EventView& event) {
  const Object object = event.object().value_or(Object());
  if (!object || inquiry::is_pruned(event)) return;
  const bool is_pod = object.kind().builtin_resource() == "pods";
  const ObjectKey key = is_pod ? workload_key(object) : object.key();
  if (!logs_.contains(key) || !is_followed(key, facts_.subjects.at(key))) return;
  with_events_.insert(key);
  diagnosis::Moment moment{.now = event->time() / std::nano::den};
  if (!is_pod) return logs_.at(key).add_version(object, moment.now);
  releases::PodFacts pod = releases::facts_of(object, moment);
  pod.revision = event.revision();
  if (event->type() == wire::EventType::Deleted) pod.phase = releases::PodFacts::Phase::kGone;
  logs_.at(key).add_pod(pod, moment.now);
}

void Observer::derive_rollout(diagnosis::View& view, const ObjectKey& key, const Poll& poll) {
  Subject& subject = facts_.subjects.at(key);
  releases::RolloutLog& log = logs_.at(key);
  for (const releases::PodFacts& pod : subject.now.pods) log.add_pod(pod, facts_.now);
  if (subject.now.object && is_followed(key, subject)) {
    log.add_version(subject.now.object, facts_.now);
    log.identify_pods(view, subject.now.object);
  }
  subject.tenure = {facts_.changed_at, change_.back().revision(), subject.watched.gets_new_pods};
  if (poll.later.taken.contains(key)) {
    subject.tenure.taken = poll.later.taken.at(key);
    subject.tenure.resumed = poll.later.ended;
    subject.tenure.returned = !poll.later.stay;
  }
  const bool as_before = subject.now.finding && !is_worse(subject);
  subject.rollout = log.derive(subject.tenure, subject.before, subject.now, as_before, facts_.now);
  if (poll.held.contains(key) && subject.rollout.working_pod() != nullptr)
    subject.held_at = facts_.now;
}

void Observer::read_figures(inquiry::Source& source, kept::Gauges* gauges) {
  const int64_t since = (facts_.changed_at - kBaselineSeconds) / 60 * 60;
  facts_.figures.clear();
  const std::vector<calls::Figures> earlier = std::exchange(facts_.calls, {});
  kept::Query query{.until_ns = source.now_ns() + lag_ns_,
                    .step_seconds = requests::kIntervalSeconds,
                    .detailed = true};
  std::set<std::string> namespaces;
  for (const auto& [key, subject] : facts_.subjects) {
    if (subject.watched.has_requests()) namespaces.insert(key.ns);
  }
  for (const std::string& ns : namespaces) {
    if (ns.empty() || gauges == nullptr) continue;
    if (auto calls = gauges->calls(ns, query, since)) {
      std::ranges::move(calls->figures, std::back_inserter(facts_.calls));
      for (const std::string& line : calls->missing) unchecked_.push_back("the calls of " + line);
    } else if (std::ranges::count(earlier, ns, &calls::Figures::ns) > 0) {
      // Many clusters don't measure calls, so only their loss is a gap.
      unchecked_.push_back(fmt::format("the latest calls in {}: {}", ns, calls.error().message));
      std::ranges::copy_if(earlier, std::back_inserter(facts_.calls),
                           [&](const auto& one) { return one.ns == ns; });
    }
    auto measured = gauges->requests(ns, query, since);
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

// Another author's rollout can begin before this change, and do its harm after the baseline.
Status Observer::find_other_change(inquiry::Source& source, const std::string& ns) {
  constexpr int64_t kEarlierNs = 30 * std::nano::den, kSettlingNs = 3 * std::nano::den;
  const inquiry::Events command = entire_command(source, change_);
  const kit::EventView& own = command.front();
  auto range = inquiry::history_range(source);
  if (!range) return range.error();
  auto from = inquiry::revision_of(source, {.time_ns = own->time() - kEarlierNs});
  auto note = [&](const kit::EventView& e) {
    if (e.kind() == nullptr || !inquiry::is_authored(e) || changes_only_labels(e)) return Status();
    const ObjectKey key = key_of_change(e);
    // The revert of the author's last release has the author as its user.
    const bool is_by_author = inquiry::author_name(e) == inquiry::author_name(own) ||
                              inquiry::has_author(own, text_of(e->user()));
    const bool is_own = std::ranges::count(command, key, key_of_change) > 0 ||
                        (logs_.contains(key) && is_followed(key, facts_.subjects.at(key))) ||
                        (e.revision() <= change_.back().revision() && is_by_author);
    if (is_own) return Status();
    // The baseline has seen the effect of what was complete by then. But Pods answer while they
    // stop, and the nodes need a moment for other changes.
    const bool stops_pods = can_restart(*key.kind) && e->type() != wire::EventType::Added;
    if (own->time() - e->time() > (stops_pods ? kEarlierNs : kSettlingNs)) {
      auto then = object_at(source, key, own.revision());
      if (!then || !*then || releases::has_finished(*then)) return Status();
    }
    facts_.other_change_at = std::min<int64_t>(facts_.other_change_at, e->time() / std::nano::den);
    return Status();
  };
  for (const char* word : {"deployments", "statefulsets", "daemonsets", "jobs", "services",
                           "networkpolicies", "ingresses", "httproutes", "grpcroutes"}) {
    const schema::KindInfo& kind = *schema::builtin_registry().by_user_word(word);
    Status read = inquiry::each_event(source, {kind.group, kind.resource, ns, "", ""},
                                      {from ? *from : own.revision(), range->newest}, note);
    if (!read && !is_unreadable(read.error())) return read;
  }
  return {};
}

Result<bool> Observer::has_other_cause(inquiry::Source& source, const Verdict& verdict,
                                       const Poll& poll) const {
  using explanation::Certainty;
  auto why =
      explanation::explain(source, *verdict.subject, {.way_back = false, .gauges = poll.gauges});
  if (!why && (why.error().code == Code::kUnavailable || why.error().code == Code::kTimeout))
    return why.error();
  if (!why || why->state != explanation::Explanation::State::kProblem) return false;
  const bool is_unchanged =
      why->certainty == Certainty::kNoChange || (why->guess && why->is_unchanged);
  if (!why->cause && why->root && !facts_.subjects.contains(*why->root) && is_unchanged)
    return true;
  // The old image is on the nodes, so a revert also helps while a registry is down.
  if (!why->cause)
    return why->fault != explanation::Fault::kNone &&
           verdict.reason != diagnosis::name_of(diagnosis::Reason::kImageUnavailable);
  uint64_t revision = why->cause->revision;
  auto is_cause = [&](const kit::EventView& e) { return e.revision().value() == revision; };
  if (std::ranges::any_of(change_, is_cause) || why->cause->by_cluster) return false;
  if (poll.later.ended && why->cause->time_ns / std::nano::den <= poll.later.ended->time)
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
