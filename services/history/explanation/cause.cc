#include "services/history/explanation/cause.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/phrases.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/explanation/changes.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxProbes = 6, kMaxOthers = 8;
constexpr int64_t kStartingSeconds = 15;

// Returns the nearest recorded cause of a revision that came from outside the cluster.
std::optional<Change> outside_cause_of(Reader& reader, uint64_t revision) {
  for (const kit::EventView& event : reader.causes(revision)) {
    if (Change change = change_of(event); !change.by_cluster) return change;
  }
  return std::nullopt;
}

// Whether the change makes the workload create Pods.
bool starts_pods(const Change& change) {
  return std::ranges::any_of(change.fields, [&](const inquiry::FieldChange& field) {
    return !path_in_pod(field.path).empty() ||
           weight_of(*change.object.kind, field, kAdmission) > 0;
  });
}

class Investigation {
 public:
  Investigation(Reader& reader, const Case& problem, Explanation* out)
      : reader_(reader),
        problem_(problem),
        out_(*out),
        own_changes_(changes_of(reader, problem.workload.key())),
        lacks_room_((problem.aspect & (kAdmission | kPlacement)) != 0) {
    auto created = std::ranges::find(own_changes_, Change::Type::kCreated, &Change::type);
    if (created != own_changes_.end()) creation_ = *created;
    if (problem.finding.pod) failing_since_ = creation_of(reader, problem.finding.pod);
  }

  Repair run() {
    find_witness();
    const Witness* witness = witness_ ? &*witness_ : nullptr;
    std::vector<Input> inputs = inputs_of(reader_, problem_, witness);
    suspects_ = suspects_among(reader_, problem_, inputs, baseline(),
                               problem_.aspect == kRouting ? nullptr : witness);
    for (Suspect& one : reverted_among(reader_, problem_, inputs, baseline()))
      (one.over ? repaired_ : suspects_).push_back(std::move(one));
    std::ranges::stable_sort(suspects_, std::greater<>(),
                             [](const Suspect& s) { return s.change.revision; });
    drop_later_changes();
    // Altering or removing what worked does harm more often than adding to it.
    std::ranges::stable_sort(suspects_, std::greater<>(), [](const Suspect& s) {
      bool adds =
          !s.change.fields.empty() && !s.change.fields[0].before && s.change.fields[0].after;
      return std::pair(s.score, !adds);
    });
    if (!suspects_.empty()) {
      blame_first_suspect();
    } else if (mentions(problem_.finding.message, phrase::kCsiDriver)) {
      out_.certainty = Certainty::kUnknown;
      note("Changes of the driver's own workloads weren't checked.");
    } else if (!blame_old_deletion() && !blame_creation()) {
      blame_nobody();
    }
    if (out_.cause)
      out_.since_ns = std::max(out_.since_ns, (out_.trigger ? out_.trigger : out_.cause)->time_ns);
    if (later_) note_later_change();
    if (!later_ && !out_.reversal && problem_.aspect == kAdmission) note_new_quota();
    return repair_;
  }

 private:
  template <class... Parts>
  void note(fmt::format_string<Parts...> format, Parts&&... parts) {
    out_.notes.push_back(fmt::format(format, std::forward<Parts>(parts)...));
  }
  std::string name(const ObjectKey& key) const { return name_in(key, out_.subject.ns); }

  void note_later_change() {
    Attempt last = last_attempt_of(problem_.finding, reader_.now_ns() / kSecond);
    bool unread = later_->read_once && last.started != 0 &&
                  later_->change.time_ns / kSecond > std::max(last.started, last.retried);
    note("It failed already before {}'s later change{}.", later_->change.author,
         unread ? ", which it reads at its next start" : "");
  }

  // A refusal stays on record until the next try, also if the quota has been raised.
  void note_new_quota() {
    if (!problem_.finding.related) return;
    std::vector<Change> changes = changes_of(reader_, *problem_.finding.related);
    int64_t refused = last_attempt_of(problem_.finding, reader_.now_ns() / kSecond).failed;
    if (changes.empty() || changes[0].time_ns / kSecond <= refused) return;
    note("Then {}; the next try may succeed.",
         short_text(changes[0], out_.subject.ns, reader_.now_ns()));
  }

  // Whether the subject is a Service that has Pods, and may only send to the wrong port.
  bool has_backends() const { return problem_.aspect == kRouting && problem_.finding.pod; }

  uint64_t baseline() const {
    uint64_t created = creation_ ? creation_->revision : 0;
    if (!witness_ || has_backends()) return created;
    bool by_creation = lacks_room_ && witness_->created != 0;
    return std::max(created, by_creation ? witness_->created : witness_->started);
  }

  // Room can run out halfway, so a new Pod that got some proves nothing: the oldest one counts.
  void try_pods(std::vector<Object> pods) {
    if (!lacks_room_) {
      witness_ = witness_among(reader_, std::move(pods), failure_seconds_of(problem_.finding));
      return;
    }
    std::erase_if(pods, [](const Object& pod) { return !pod; });
    std::ranges::sort(pods, {},
                      [](const Object& p) { return p.meta().creation_timestamp().value_or(0); });
    for (size_t i = 0; i < std::min(pods.size(), kMaxProbes); ++i) {
      auto one = witness_among(reader_, {pods[i]}, std::nullopt);
      if (one && (!witness_ || one->created < witness_->created)) witness_ = std::move(one);
    }
  }

  // Looks at the present Pods, then at those before the problem and before each suspect.
  void find_witness() {
    const Object& workload = problem_.workload;
    if (workload.kind().builtin_resource() == "services")
      witness_ = last_backend_of(reader_, workload.key());
    if (references::pod_spec_of(workload.kind(), json_of(workload)).empty()) return;
    if (lacks_room_ || workload.kind().builtin_resource() == "cronjobs")
      try_pods(some_pods_of(reader_, workload, {}));
    if (!witness_) try_pods({problem_.finding.working_pod, problem_.finding.pod});
    if (!witness_ && failing_since_ > 1)
      try_pods(some_pods_of(reader_, workload, Revision(failing_since_ - 1)));
    // The last Pod that worked may have ended before its successor was created.
    for (int64_t seconds : {3, 40, 600}) {
      if (witness_) return;
      auto then = inquiry::revision_of(reader_, {0, out_.since_ns - seconds * kSecond});
      if (!then || then->value() <= baseline()) break;
      try_pods(some_pods_of(reader_, workload, *then));
    }
    if (witness_) return;
    std::vector<Suspect> all = suspects_among(
        reader_, problem_, inputs_of(reader_, problem_, nullptr), baseline(), nullptr);
    for (size_t i = 0; !witness_ && i < std::min(all.size(), kMaxProbes); ++i)
      try_pods(some_pods_of(reader_, workload, Revision(all[i].change.revision - 1)));
  }

  bool lacks_problem(const ObjectKey& subject, Revision at) {
    ObjectKey key = diagnosis::problem_key(subject);
    auto found = inquiry::read_objects(reader_, {key.kind, key.ns, {key.name}}, "", "", at);
    return !found && found.error().code == Code::kNotFound;
  }

  // Whether the same problem existed just before the change.
  bool failed_before(const Change& change) {
    ObjectKey key = problem_.workload.key();
    Revision before(change.revision - 1);
    // Pods in a loop of crashes may all be ready for a moment, but then there is a Problem.
    if (readiness_of(reader_.get(key, before)).all && lacks_problem(key, before)) return false;
    auto then = reader_.diagnose(key, false, before, change.time_ns);
    if (!then) return false;
    constexpr Aspects kEnds = kCrash | kMemory;
    bool ends = (aspect_of(then->reason) & kEnds) != 0 && (problem_.aspect & kEnds) != 0;
    if (then->reason != problem_.finding.reason && !ends) return false;
    // Every Pod fails its readiness probe at first.
    if (problem_.aspect == kProbe && change.time_ns / kSecond - then->start < 2) return false;
    // And none has started at first.
    if (then->reason == diagnosis::Reason::kCannotStart &&
        then->message != problem_.finding.message &&
        change.time_ns / kSecond - then->start < kStartingSeconds)
      return false;
    if (then->missing != problem_.finding.missing) return false;
    out_.since_ns = std::min(out_.since_ns, then->start * kSecond);
    return true;
  }

  bool came_during_repaired(const Change& change) const {
    return std::ranges::any_of(repaired_, [&](const Suspect& fault) {
      return fault.change.revision < change.revision && change.revision < fault.reversal->revision;
    });
  }

  void drop_later_changes() {
    size_t later = 0;
    while (later < std::min(suspects_.size(), kMaxProbes) && failed_before(suspects_[later].change))
      ++later;
    // An earlier fault that has been repaired can have hidden a second one.
    if (later == suspects_.size()) {
      while (later > 0 && came_during_repaired(suspects_[later - 1].change)) --later;
    }
    if (later > 0) later_ = suspects_[later - 1];
    suspects_.erase(suspects_.begin(), suspects_.begin() + static_cast<long>(later));
    if (problem_.aspect != kCertificate) return;
    // A certificate that was good when it was stored has only aged.
    std::erase_if(suspects_,
                  [&](const Suspect& s) { return s.change.time_ns + kSecond < out_.since_ns; });
  }

  void blame_first_suspect() {
    const Suspect& first = suspects_.front();
    out_.cause = first.change;
    out_.reversal = first.reversal;
    bool alone = suspects_.size() == 1 && !reader_.lacks_rights();
    bool named = first.score > kTypical && std::ranges::none_of(suspects_, [&](const Suspect& s) {
                   return s.score == first.score && s.change.object != first.change.object;
                 });
    bool on_record = (problem_.aspect & (kRunning | kProgress)) == 0 && !has_backends();
    out_.certainty = on_record && (named || (alone && first.score >= kTypical))
                         ? Certainty::kRecorded
                         : Certainty::kInferred;
    find_trigger();
    for (size_t i = 1; i < suspects_.size() && out_.others.size() < kMaxOthers; ++i) {
      if (suspects_[i].reversal) continue;
      bool is_trigger = out_.trigger && out_.trigger->revision == suspects_[i].change.revision;
      repair_.trigger_heals |= is_trigger && lacks_room_;
      if (!is_trigger || !lacks_room_) out_.others.push_back(suspects_[i].change);
    }
    if (alone && witness_ && (problem_.aspect & kRunning) != 0 && !later_ && !first.reversal) {
      note("Nothing else differs from the Pod that {}.",
           problem_.finding.working_pod ? "works" : "worked");
    }
    repair_.read_once = first.read_once;
    repair_.undo = first.replaces ? Repair::Undo::kNoHelp : Repair::Undo::kHeals;
    if (first.replaces) note("It replaces a deleted {}.", first.change.object.kind->kind);
    describe_repair(first.change);
  }

  // For the case that the undo is refused, as when the field has changed again.
  void describe_repair(const Change& cause) {
    if (cause.fields.empty()) return;
    const inquiry::FieldChange& field = cause.fields.front();
    if (cause.type == Change::Type::kCreated && repair_.undo == Repair::Undo::kHeals) return;
    std::string what = fmt::format(
        "{} of {}", field.before || field.after ? field_name(field.path) : field_text(field),
        name(cause.object));
    if (field.before) {
      constexpr size_t kMaxValueBytes = 48;
      std::string value = boost::json::serialize(*field.before);
      if (value.size() > kMaxValueBytes)
        value = fmt::format("its value at revision {}", cause.revision - 1);
      repair_.by_hand = fmt::format("set {} back to {}", what, value);
    } else {
      repair_.by_hand = fmt::format("{} {}", field.after ? "remove" : "restore", what);
    }
  }

  // A change of another object reaches the workload with its next new Pod.
  void find_trigger() {
    const Change& cause = *out_.cause;
    bool pods_are_older = problem_.finding.pod && failing_since_ < cause.revision;
    if (cause.object == problem_.workload.key() || pods_are_older) return;
    for (const Change& change : own_changes_) {
      bool in_time = failing_since_ == 0 || change.revision < failing_since_;
      if (change.revision > cause.revision && in_time && starts_pods(change)) out_.trigger = change;
    }
    if (out_.trigger || failing_since_ == 0) return;
    auto outside = outside_cause_of(reader_, failing_since_);
    if (outside && outside->revision > cause.revision) out_.trigger = outside;
  }

  // The missing object may have been deleted before the workload needed it.
  bool blame_old_deletion() {
    if (!problem_.finding.missing) return false;
    std::vector<Change> changes = changes_of(reader_, *problem_.finding.missing);
    if (changes.empty() || changes.front().type != Change::Type::kDeleted) return false;
    out_.cause = changes.front();
    out_.certainty = Certainty::kRecorded;
    repair_.undo = Repair::Undo::kHeals;
    return true;
  }

  bool blame_creation() {
    if (witness_ || !creation_ || problem_.aspect == kCertificate) return false;
    constexpr int64_t kFirstStart = 60 * kSecond;
    if (out_.since_ns > creation_->time_ns + kFirstStart) return false;  // it may have worked
    Change creation = *creation_;
    for (inquiry::FieldChange& field : creation.fields) field.before.reset();
    int score = rank_fields(problem_, {creation.object, true, false, {}}, &creation);
    // Everything about a program that never ran is a possible reason; only a limit stands out.
    bool runs = (problem_.aspect & kRunning) != 0;
    if (runs && (problem_.aspect != kMemory || score < kTypical)) return false;
    creation.fields.resize(score >= kTypical && (score > kTypical || !lacks_room_) ? 1 : 0);
    auto outside =
        creation.by_cluster ? outside_cause_of(reader_, creation.revision) : std::nullopt;
    out_.cause = outside.value_or(creation);
    bool certain = !runs && (problem_.finding.missing || !reader_.lacks_rights());
    out_.certainty = certain ? Certainty::kRecorded : Certainty::kInferred;
    note("It has never worked.");
    if (out_.cause->type == Change::Type::kCreated) repair_.undo = Repair::Undo::kRemoves;
    return true;
  }

  void blame_nobody() {
    out_.certainty = reader_.lacks_rights() ? Certainty::kUnknown : Certainty::kNoChange;
    if (later_) {
      out_.others.push_back(later_->change);
    } else if (witness_ &&
               witness_->pod.uid() != (problem_.finding.pod ? problem_.finding.pod.uid() : "")) {
      if (out_.certainty == Certainty::kNoChange && problem_.finding.pod)
        note("The Pods have the same inputs as the last one that worked.");
    } else if (witness_) {
      note("The Pod worked before with the same inputs.");
    } else if (creation_) {
      note("It is as {} created it at {}.", creation_->author,
           inquiry::short_time(creation_->time_ns, reader_.now_ns()));
    } else {
      note("The history doesn't reach back to a time when it worked.");
      out_.certainty = Certainty::kUnknown;
    }
  }

  Reader& reader_;
  const Case& problem_;
  Explanation& out_;
  std::vector<Change> own_changes_;  // of the workload, newest first
  bool lacks_room_;
  std::optional<Change> creation_;
  uint64_t failing_since_ = 0;  // the creation of the failing Pod
  std::optional<Witness> witness_;
  std::vector<Suspect> suspects_;
  std::vector<Suspect> repaired_;  // the problem has outlasted their reversal
  std::optional<Suspect> later_;   // the first suspect that came after the problem
  Repair repair_;
};

// Returns the deletion of the last object of that name, if it is deleted or terminating.
std::optional<Change> deletion_of(Reader& reader, const ObjectKey& key) {
  std::vector<Change> changes = changes_of(reader, key);
  if (changes.empty() || changes.front().type != Change::Type::kDeleted) return std::nullopt;
  return changes.front();
}

// Returns the deletion of the object's namespace or of an owner that was under way at `revision`.
std::optional<Change> enclosing_deletion(Reader& reader, const ObjectKey& key, uint64_t revision) {
  constexpr size_t kMaxOuterOwners = 3;
  std::vector<ObjectKey> around;
  Object part = last_version_of(reader, key);
  while (part && around.size() < kMaxOuterOwners) {
    auto owner = controller_of(part, reader.kinds());
    if (!owner) break;
    around.push_back(*owner);
    part = last_version_of(reader, *owner);
  }
  // An object goes with its definition, and with that of an owner.
  std::vector<ObjectKey> chain = around;
  chain.push_back(key);
  for (const ObjectKey& one : chain) {
    if (!one.kind->custom) continue;
    around.push_back({&schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions"),
                      "", one.kind->qualified_resource()});
  }
  if (!key.ns.empty()) around.push_back({&schema::builtin_kind("", "namespaces"), "", key.ns});
  for (auto outer = around.rbegin(); outer != around.rend(); ++outer) {
    for (const Change& change : changes_of(reader, *outer)) {
      if (change.revision > revision) continue;
      if (change.type == Change::Type::kDeleted && !change.by_cluster) return change;
      break;
    }
  }
  return std::nullopt;
}

}  // namespace

Repair find_cause(Reader& reader, const Case& problem, Explanation* out) {
  if (problem.aspect != 0) return Investigation(reader, problem, out).run();
  out->certainty = Certainty::kNoChange;
  return {};
}

Repair find_deletion(Reader& reader, const ObjectKey& key, Explanation* out) {
  Repair repair;
  auto own = deletion_of(reader, key);
  if (!own) return repair;
  out->cause = own;
  out->since_ns = own->time_ns;
  out->certainty = Certainty::kRecorded;
  auto outer = own->by_cluster ? enclosing_deletion(reader, key, own->revision) : std::nullopt;
  Object last = last_version_of(reader, key);
  auto owner = last ? controller_of(last, reader.kinds()) : std::nullopt;
  if (outer) {
    out->cause = outer;
  } else if (own->by_cluster) {
    if (auto outside = outside_cause_of(reader, own->revision)) {
      out->cause = outside;
      out->notes.push_back(fmt::format("Then {} deleted it.", own->author));
    }
  }
  if (!outer && owner) {
    repair.by_hand =
        fmt::format("none is needed: {} replaces what it needs", name_in(*owner, key.ns));
  } else if (out->cause->type == Change::Type::kDeleted) {
    repair.undo = Repair::Undo::kHeals;
  }
  return repair;
}

}  // namespace kubus::explanation
