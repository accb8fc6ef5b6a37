// Keeps a Problem for each finding of the diagnosis. Loop thread only.
#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "bus/kit/reconciler.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/guards/standing.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/controllers/problems/cached_view.h"
#include "services/controllers/problems/commands.h"
#include "services/controllers/problems/ending.h"
#include "services/controllers/values.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::controllers::problems {
namespace {

namespace json = boost::json;
using std::chrono::milliseconds;
using std::chrono::seconds;
using subscriptions::Ending;
using subscriptions::Lull;

// Changes within this time are seen in one pass.
constexpr bus::Duration kGatherTime = milliseconds(200);
// How long a Problem outlasts the proof of health. A Pod that replaces a crashing one looks sound
// at first.
constexpr bus::Duration kLinger = seconds(2), kLingerOfRestarts = seconds(15),
                        kLingerAfterBoot = seconds(60);
// How long it waits for that proof after its finding has ended.
constexpr bus::Duration kMaxWaitForProof = std::chrono::minutes(10);
// The pause between two writes of a Problem doubles while its meaning keeps changing.
constexpr bus::Duration kFirstPause = seconds(1), kMaxPause = seconds(60);
// Whatever the commands and clocks do.
constexpr bus::Duration kMaxExpected = std::chrono::minutes(15);
// For nodes to report after a time without a leader. No finding of a long wait needs less.
constexpr int64_t kCatchUpSeconds = 30;

// Whether a finding says only that something hasn't happened for a long time.
bool is_long_wait(const diagnosis::Finding& finding) {
  using enum diagnosis::Reason;
  switch (finding.reason) {
    case kProbeFailing:
    case kInitWaiting:
    case kRolloutStuck:
    case kDeletionStuck:
    case kStandbyAtRisk:
    case kFailoverNeeded:
      return true;
    case kNotDelivering:
      return finding.message == diagnosis::kSenderAdvice;
    case kCannotStart:
      return finding.message == diagnosis::kBeingCreated ||
             finding.message == diagnosis::kNotStarted;
    case kUnschedulable:
      return finding.report.has(diagnosis::Topic::kNotPlaced);
    default:
      return false;
  }
}

std::string queue_key(const ObjectKey& key) {
  return fmt::format("{}/{}/{}", key.kind->number, key.ns, key.name);
}

ObjectKey from_queue_key(const std::string& key, const schema::Registry& kinds) {
  size_t first = key.find('/'), second = key.find('/', first + 1);
  auto number = leading_integer<uint16_t>(key);
  return {kinds.by_number(number), key.substr(first + 1, second - first - 1),
          key.substr(second + 1)};
}

// Whether its Problems report a single occurrence, and then expire.
bool has_occurrences(const schema::KindInfo& kind) {
  return kind == guards::kind() || kind == moves::kind();
}

// Returns the subject of a Problem, or the Problem's own key if it is none that the controller
// keeps.
ObjectKey subject_of(const Object& problem, const schema::Registry& kinds) {
  const auto* spec = diagnosis::spec_of(problem);
  const auto* subject = spec ? spec->subject() : nullptr;
  const schema::KindInfo* kind =
      subject ? kind_of_owner(kinds, text_of(subject->api_version()), text_of(subject->kind()))
              : nullptr;
  if (kind != nullptr) kind = &schema::as_builtin(*kind);
  // By number, because a definition can take over a built-in kind.
  auto is_its_kind = [&](const schema::KindInfo* one) { return one->number == kind->number; };
  if (kind == nullptr || (!diagnosis::is_custom(*kind) && !has_occurrences(*kind) &&
                          *kind != guards::standing_kind() &&
                          std::ranges::none_of(diagnosis::subject_kinds(), is_its_kind)))
    return problem.key();
  ObjectKey key{kind, std::string(problem.ns()), string_of(subject->name())};
  return diagnosis::problem_key(key) == problem.key() ? key : problem.key();
}

json::object problem_spec(const Object& subject, const diagnosis::Finding& finding) {
  return {{"subject", json::object{{"apiVersion", subject.kind().api_version()},
                                   {"kind", subject.kind().kind},
                                   {"name", subject.name()},
                                   {"uid", subject.uid()}}},
          {"reason", diagnosis::name_of(finding.reason)},
          {"impact", finding.summary},
          {"start", time_text(finding.start)}};
}

bool means_the_same(const Object& problem, const Object& subject, const diagnosis::Finding& finding,
                    const schema::Registry& kinds) {
  const auto* spec = diagnosis::spec_of(problem);
  return spec && spec->subject() && spec->start() &&
         subject_of(problem, kinds) == finding.subject &&
         text_of(spec->subject()->uid()) == subject.uid() &&
         text_of(spec->reason()) == diagnosis::name_of(finding.reason) &&
         text_of(spec->impact()) == finding.summary;
}

// If the cluster's alerts don't arrive, those who get only critical ones must hear of it.
bool is_critical(const Object& subject, const diagnosis::Finding& finding) {
  if (finding.reason != diagnosis::Reason::kNotDelivering)
    return subscriptions::is_critical(subject.kind().kind, name_of(finding.reason),
                                      finding.summary);
  json::value spec = codec::part_to_value(subject.kind(), subject.bytes(), "spec");
  return spec.is_object() && subscriptions::reports_cluster_problems(spec.get_object());
}

bool is_of_restart(const Object& problem) {
  return problem.field("spec.reason") == name_of(diagnosis::Reason::kRestarted);
}

// For a new Problem, or for a merge patch.
void set_lull(Lull lull, json::object* problem) {
  make_object(make_object(*problem, "metadata"), "annotations")[subscriptions::kLullAnnotation] =
      lull == Lull::kNone ? json::value() : json::value(name_of(lull));
}

void patch_lull(kit::Pass& pass, const Object& problem, Lull lull) {
  json::object patch;
  set_lull(lull, &patch);
  pass.merge_patch(problem.key(), json::serialize(patch), "", problem.uid());
}

}  // namespace

class Problems : public Controller {
 public:
  explicit Problems(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override {
    began_to_lead_ = clock_.now();
    if (fence) view_.alarms().take_over();
    if (fence) view_.call_alarms().take_over();
    reconciler_.set_fence(fence);
  }

 private:
  // Of a subject with a Problem.
  struct Pace {
    std::optional<bus::Instant> written;
    // Since when there has been no finding, and since when the ending has been known.
    std::optional<bus::Instant> resolved, proven;
    std::optional<int64_t> generation;  // of the subject when its Problem opened
    bool inherited = false;             // from an earlier leader
    bus::Duration pause = kFirstPause;
    std::optional<bus::Instant> expected_since;
    int64_t expected_until = 0;  // a command's traces can vanish before its consequences do
  };

  void mark(const ObjectKey& key, Revision revision) {
    reconciler_.add(queue_key(key), revision, kGatherTime);
  }
  Object stored(const ObjectKey& key) const {
    return (key.kind->namespaced ? problems_ : cluster_problems_).find(key.ns, key.name);
  }
  // A repair that fails after a while is news, with a cause and a way back of its own.
  bool is_another_fault(const Pace& pace, const Object& subject) const {
    return pace.resolved && clock_.now() - *pace.resolved > kLingerOfRestarts &&
           pace.generation != subject.generation();
  }
  void reconcile(kit::Pass& pass);
  std::optional<diagnosis::Finding> finding_for(const Object& subject, const Object& problem);
  void open(kit::Pass& pass, const Object& subject, const diagnosis::Finding& finding);
  void follow(kit::Pass& pass, const Object& problem, const Object& subject,
              const diagnosis::Finding& finding);
  Lull lull_for(kit::Pass& pass, const Object& subject, const diagnosis::Finding& finding);
  void note_end(const Object& problem);
  bool is_still_there(const Object& problem, const Object& subject);
  json::object problem_of(const Object& subject, const diagnosis::Finding& finding);
  void resolve(kit::Pass& pass, const Object& problem, const Object& subject);
  std::optional<Ending> ending_for(const Object& problem, const Object& subject);

  bus::Clock& clock_;
  const schema::Registry& kinds_;
  kit::Informer& problems_;
  kit::Informer& cluster_problems_;
  kit::Informer& namespaces_;
  CachedView view_;
  Commands commands_;
  kit::Reconciler reconciler_;
  std::map<std::string, Pace> paces_;               // by the reconciler's key
  std::deque<std::pair<ObjectKey, int64_t>> ends_;  // of the latest Problems, newest first
  bus::Instant began_to_lead_ = clock_.now();  // monotonic, because the wall clock can be set back
};

Problems::Problems(Shared& shared)
    : clock_(shared.ports.clock),
      kinds_(shared.ports.kinds),
      problems_(shared.informers.of("kubus.io", "problems")),
      cluster_problems_(shared.informers.of("kubus.io", "clusterproblems")),
      namespaces_(shared.informers.of("", "namespaces")),
      view_(shared, [this](const ObjectKey& key, Revision revision) { mark(key, revision); }),
      commands_(shared),
      reconciler_(shared.ports, shared.client, {.name = "problems"}, view_.informers(),
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  shared.informers.follow_custom(reconciler_, [this](const kit::Informer::Change& c) {
    if (diagnosis::may_have_finding(c.before) || diagnosis::may_have_finding(c.now) ||
        (!c.now && stored(diagnosis::problem_key(c.before.key()))))
      mark((c.now ? c.now : c.before).key(), revision_of(c));
  });
  for (kit::Informer* informer : {&problems_, &cluster_problems_}) {
    informer->on_change([this](const kit::Informer::Change& c) {
      if (c.before && !c.now) note_end(c.before);
      if (c.before) mark(subject_of(c.before, kinds_), revision_of(c));
      if (c.now) mark(subject_of(c.now, kinds_), revision_of(c));
    });
  }
}

void Problems::reconcile(kit::Pass& pass) {
  ObjectKey key = from_queue_key(pass.key(), kinds_);
  if (key.kind == problems_.options().kind || key.kind == cluster_problems_.options().kind) {
    Object stray = stored(key);
    if (!stray || stray.terminating()) return;
    // The kind of its subject may have become known since.
    ObjectKey subject = subject_of(stray, kinds_);
    return subject == key ? end_problem(pass, stray, Ending::kDeleted) : mark(subject, {});
  }
  Object subject = view_.begin(key);
  // A terminating namespace accepts no new objects. If it is stuck, that is the problem.
  Object ns = namespaces_.find("", key.ns);
  bool exists = subject && !(ns && ns.terminating());
  ObjectKey place = diagnosis::problem_key(key);
  Object problem = stored(place);
  auto finding = exists ? finding_for(subject, problem) : std::nullopt;
  if (!view_.complete()) return pass.again_after(kGatherTime);
  // The cluster may have been down for most of the wait, and then the status is out of date.
  int64_t leading_since =
      (clock_.wall_ns() - (clock_.now() - began_to_lead_).count()) / 1'000'000'000;
  bool early = finding && finding->start < leading_since && is_long_wait(*finding) &&
               !view_.moment().reached(leading_since + kCatchUpSeconds);
  if (auto next = view_.moment().next) pass.again_after(time_until(clock_, *next));

  if (!problem || problem.terminating()) {
    paces_.erase(pass.key());
    if (problem || !finding || early) return;
    return open(pass, subject, *finding);
  }
  // Names and groups have dots, so two subjects can have one name for their Problem.
  if (ObjectKey holder = subject_of(problem, kinds_); holder != key && holder != place) return;
  if (!finding && has_occurrences(*key.kind)) return end_problem(pass, problem, Ending::kExpired);
  if (!exists) return end_problem(pass, problem, Ending::kDeleted);
  paces_[pass.key()].inherited = diagnosis::creation_of(problem) < leading_since;
  if (!paces_[pass.key()].generation) paces_[pass.key()].generation = subject.generation();
  if (!finding && is_still_there(problem, subject))
    return void(paces_[pass.key()].resolved.reset());
  if (!finding) return resolve(pass, problem, subject);
  // The labels of an alert follow from how its Problem opened, so a crash loop gets its own.
  const bool outgrows_restart =
      is_of_restart(problem) && finding->reason != diagnosis::Reason::kRestarted;
  if (outgrows_restart || is_another_fault(paces_[pass.key()], subject))
    return end_problem(pass, problem, Ending::kUnconfirmed);
  paces_[pass.key()].resolved.reset();
  if (!early) follow(pass, problem, subject, *finding);
}

// A restart that another Problem has covered gets none of its own.
std::optional<diagnosis::Finding> Problems::finding_for(const Object& subject,
                                                        const Object& problem) {
  auto out = diagnosis::diagnose_for_list(view_, subject);
  if (out || (problem && !is_of_restart(problem))) return out;
  out = diagnosis::diagnose_restart(view_, subject);
  if (!out || problem) return out;
  const auto end = std::ranges::find(ends_, diagnosis::problem_key(subject.key()),
                                     &std::pair<ObjectKey, int64_t>::first);
  return end != ends_.end() && end->second > out->start ? std::nullopt : out;
}

void Problems::note_end(const Object& problem) {
  constexpr size_t kMaxEnds = 1000;
  ends_.emplace_front(problem.key(), clock_.wall_seconds());
  if (ends_.size() > kMaxEnds) ends_.pop_back();
}

void Problems::open(kit::Pass& pass, const Object& subject, const diagnosis::Finding& finding) {
  json::object problem = problem_of(subject, finding);
  if (const Lull lull = lull_for(pass, subject, finding); lull != Lull::kNone)
    set_lull(lull, &problem);
  const ObjectKey place = diagnosis::problem_key(finding.subject);
  pass.create(*place.kind, place.ns, problem);
}

Lull Problems::lull_for(kit::Pass& pass, const Object& subject, const diagnosis::Finding& finding) {
  constexpr int64_t kCheckSeconds = 5;
  const bool is_loop = finding.reason != diagnosis::Reason::kRestarted;
  if (finding.is_recovering && (is_loop || !subject.kind().namespaced)) return Lull::kRecovering;
  const int64_t now = clock_.wall_seconds();
  Pace& pace = paces_[pass.key()];
  if (!pace.expected_since || pace.expected_until < now - kCheckSeconds)
    pace.expected_since = clock_.now();
  int64_t& until = pace.expected_until;
  until =
      std::max(until, commands_.explain(view_, subject, finding, is_critical(subject, finding)));
  if (clock_.now() - *pace.expected_since >= kMaxExpected) until = std::min(until, now);
  // Without further traffic, these findings outlast their fault.
  int64_t last_shown = now;
  if (std::ranges::count(diagnosis::kRequestReasons, finding.reason) > 0)
    last_shown = view_.alarms().last_bad(subject);
  if (finding.reason == diagnosis::Reason::kCallsFailing)
    last_shown = view_.call_alarms().of(subject).last_bad();
  const bool is_over = now >= until && last_shown + kCheckSeconds >= until;
  if (is_over) return finding.is_recovering ? Lull::kRecovering : Lull::kNone;
  pass.again_after(time_until(clock_, now < until ? until : now + kCheckSeconds));
  return Lull::kExpected;
}

json::object Problems::problem_of(const Object& subject, const diagnosis::Finding& finding) {
  json::object metadata{{"name", diagnosis::problem_key(finding.subject).name}};
  if (std::ranges::count(diagnosis::kRequestReasons, finding.reason) > 0)
    metadata["annotations"].emplace_object()[kAlarmAnnotation] =
        annotation_of(*view_.alarms().of(subject));
  if (finding.reason == diagnosis::Reason::kCallsFailing)
    make_object(metadata, "annotations")[kCallAlarmAnnotation] =
        annotation_of(*view_.call_alarms().of(subject).alarm());
  if (is_critical(subject, finding))
    make_object(metadata, "annotations")[subscriptions::kCriticalAnnotation] = "true";
  return {{"metadata", std::move(metadata)}, {"spec", problem_spec(subject, finding)}};
}

// Any write to a subject starts its time of grace again, which is no reason to close its Problem.
bool Problems::is_still_there(const Object& problem, const Object& subject) {
  view_.moment().patient = false;
  auto finding = diagnosis::diagnose_for_list(view_, subject);
  return finding && means_the_same(problem, subject, *finding, kinds_);
}

// A subject that has failed without a break never becomes expected. A change of the lull is urgent.
void Problems::follow(kit::Pass& pass, const Object& problem, const Object& subject,
                      const diagnosis::Finding& finding) {
  const Lull before = subscriptions::lull_of(problem);
  const Lull lull = before == Lull::kNone && !finding.is_recovering ? Lull::kNone
                    : before == Lull::kNone                         ? Lull::kRecovering
                                            : lull_for(pass, subject, finding);
  if (lull == before && means_the_same(problem, subject, finding, kinds_)) return;
  Pace& pace = paces_[pass.key()];
  if (pace.written && lull == before) {
    bus::Duration passed = clock_.now() - *pace.written;
    if (passed < pace.pause) return pass.again_after(pace.pause - passed);
    pace.pause = passed > 2 * kMaxPause ? kFirstPause : backoff_delay(pace.pause, kMaxPause, 1);
  }
  pace.written = clock_.now();
  json::object wanted = problem_of(subject, finding);
  set_lull(lull, &wanted);
  pass.merge_patch(problem.key(), json::serialize(wanted), "", problem.uid());
}

// Returns nullopt while proof of health may still come.
std::optional<Ending> Problems::ending_for(const Object& problem, const Object& subject) {
  const auto* spec = diagnosis::spec_of(problem);
  if (spec == nullptr) return Ending::kUnconfirmed;
  if (diagnosis::bad_requests_in(problem, subject) && !view_.alarms().has_recovered(subject))
    return Ending::kUnconfirmed;
  if (view_.alarms().is_failing(subject)) return std::nullopt;
  switch (
      diagnosis::health_of(view_, subject, text_of(spec->reason()), spec->start().value_or(0))) {
    case diagnosis::Health::kProven:
      if (diagnosis::failing_calls_in(problem, subject) &&
          !view_.call_alarms().of(subject).has_recovered())
        return Ending::kUnconfirmed;
      return Ending::kRecovered;
    case diagnosis::Health::kStopped:
      return Ending::kStopped;
    case diagnosis::Health::kUnknown:
      return Ending::kUnconfirmed;
    case diagnosis::Health::kAwaited:
      break;
  }
  return std::nullopt;
}

void Problems::resolve(kit::Pass& pass, const Object& problem, const Object& subject) {
  Pace& pace = paces_[pass.key()];
  if (!pace.resolved) pace.resolved = clock_.now();
  const auto* spec = diagnosis::spec_of(problem);
  bool restarts = spec && diagnosis::is_restart_reason(text_of(spec->reason()));
  view_.moment().patient = true;
  std::optional<Ending> ending = ending_for(problem, subject);
  const Lull lull = subscriptions::lull_of(problem);
  if (!ending) {
    pace.proven.reset();
    bool overdue = clock_.now() - *pace.resolved >= kMaxWaitForProof;
    if (overdue) return end_problem(pass, problem, Ending::kUnconfirmed);
    // Its Pods have been replaced by some that are still starting.
    if (lull == Lull::kRecovering) patch_lull(pass, problem, Lull::kExpected);
    return pass.again_after(kLinger);
  }
  if (pace.proven < pace.resolved) pace.proven = clock_.now();
  bus::Duration linger = restarts ? kLingerOfRestarts : kLinger;
  // After a boot, a Pod's status no longer shows how long its runs used to last.
  if (restarts && pace.inherited && *pace.resolved < began_to_lead_ + kLingerAfterBoot)
    linger = kLingerAfterBoot;
  bus::Duration left = linger - (clock_.now() - *pace.proven);
  if (left <= bus::Duration(0)) return end_problem(pass, problem, *ending);
  pass.again_after(left);
  if (restarts && *ending == Ending::kRecovered && lull == Lull::kNone)
    patch_lull(pass, problem, Lull::kRecovering);
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Problems>(shared);
}

}  // namespace kubus::controllers::problems
