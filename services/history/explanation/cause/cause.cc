#include "services/history/explanation/cause/cause.h"
#include "services/common/kinds/confinement/confinement.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "bus/actors.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/explanation/cause/changed_settings.h"
#include "services/history/explanation/cause/deletions.h"
#include "services/history/explanation/cause/dependencies.h"
#include "services/history/explanation/cause/images.h"
#include "services/history/explanation/cause/release_cause.h"
#include "services/history/explanation/onset/alibis.h"
#include "services/history/explanation/record/acts.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxProbes = 6;

// Whether the change makes the workload create Pods.
bool starts_pods(const Change& change) {
  return std::ranges::any_of(change.fields, [&](const inquiry::FieldChange& field) {
    return !path_in_pod(field.path).empty() ||
           weight_of(*change.object.kind, field, kAdmission) > 0;
  });
}

bool only_scales(const Change& change) {
  return change.type == Change::Type::kChanged &&
         std::ranges::all_of(change.fields, [](const inquiry::FieldChange& field) {
           return field.path == "spec.replicas" || field.path == "spec.parallelism";
         });
}

class Investigation {
 public:
  Investigation(Reader& reader, const Case& problem, Explanation* out)
      : reader_(reader),
        problem_(problem),
        out_(*out),
        clues_(clues_of(problem)),
        own_changes_(changes_of(reader, problem.workload.key())),
        lacks_room_((problem.aspect & (kAdmission | kPlacement)) != 0) {
    auto created = std::ranges::find(own_changes_, Change::Type::kCreated, &Change::type);
    if (created != own_changes_.end()) creation_ = *created;
    if (problem.finding.pod) failing_since_ = creation_of(reader, problem.finding.pod);
  }

  Evidence run() && {
    find_witness();
    const Witness* witness = witness_ ? &*witness_ : nullptr;
    if (problem_.aspect == kImage && clues_.unresolved && witness != nullptr)
      clues_.unresolved = has_imported_image(reader_, witness->pod);
    size_t refusals = reader_.refusals();
    std::vector<Input> inputs = inputs_of(reader_, problem_, witness);
    suspects_ = suspects_among(reader_, problem_, inputs, baseline(),
                               problem_.aspect == kRouting ? nullptr : witness);
    for (Suspect& one : reverted_among(reader_, problem_, inputs, baseline()))
      add_reverted(std::move(one));
    for (const Input& input : inputs) {
      if (input.named && input.key.name != "kube-root-ca.crt" &&
          !changes_of(reader_, input.key).empty())
        out_.checked.push_back(name(input.key));
    }
    if (reader_.refusals() > refusals) nobody_.hints.insert(Hint::kHiddenInputs);
    if ((problem_.aspect & kRunning) != 0) program_ = program_of(reader_, problem_, witness);
    // An error with the address of a peer is about that peer, in any wording.
    if (clues_.symptom == Symptom::kOther && !clues_.of_bug &&
        mentions(program_.earlier, clues_.address))
      clues_.symptom = Symptom::kNamesPeer;
    if (witness != nullptr && (problem_.aspect & kRunning) != 0 &&
        clues_.symptom == Symptom::kOther)
      new_content_ = new_content_of(reader_, problem_.finding, *witness);
    Testimony pods{reader_, problem_, clues_, witness, failing_since_};
    Dependencies around = follow_dependencies(reader_, problem_, clues_, witness,
                                              creation_ ? creation_->revision : 0);
    program_.peer_is_inside = !around.backends.empty() && around.only_inside;
    for (Suspect& one : suspects_) {
      weigh(problem_, clues_, program_, &one);
      pods.compare_pods(&one);
    }
    for (Suspect& one : around.suspects) add(std::move(one));
    out_.checked.insert(out_.checked.end(), around.checked.begin(), around.checked.end());
    if ((problem_.aspect & (kCrash | kProbe)) != 0) add_dns_setting(around);
    if ((!witness_ || witness_->failed == 0) && (problem_.aspect & kRunning) != 0)
      suspect_annotations(pods);
    clear_later_changes(pods);
    if (witness_ && witness_->failed != 0 && (problem_.aspect & (kProbe | kMemory)) != 0 &&
        !clues_.of_peer())
      suspect_new_limits();
    repeat_decision();
    for (Suspect& one : around.acts) suspects_.push_back(std::move(one));
    if (program_.has_unrecorded_inputs && problem_.aspect != kMemory && !clues_.of_bug) {
      nobody_.hints.insert(Hint::kUnrecordedInputs);
      if (program_.uses_outside_server) nobody_.hints.insert(Hint::kOutsideServer);
    }
    if (may_be_starting()) nobody_.hints.insert(Hint::kSlowStart);
    if (!report_pushed_image()) look_beyond_changes(around);
    if (!around.confinement.empty()) report_confinement(around.confinement);
    for (Suspect& one : suspects_) describe_repair(&one);
    nobody_.saw_all &= !reader_.lacks_rights() && !problem_.output_lost;
    if (problem_.output_lost)
      nobody_.confirmation =
          "Without the last output, this is all that an export shows. `kubus export --with-output` "
          "includes it.";
    if (later_) note_later_change();
    if (!still_refused_ && problem_.aspect == kAdmission &&
        std::ranges::none_of(suspects_,
                             [](const Suspect& one) { return one.reversal.has_value(); }))
      note_new_quota();
    return std::move(evidence_);
  }

 private:
  template <class... Parts>
  void note(fmt::format_string<Parts...> format, Parts&&... parts) {
    out_.notes.push_back(fmt::format(format, std::forward<Parts>(parts)...));
  }
  std::string name(const ObjectKey& key) const { return inquiry::own_name(key, out_.subject.ns); }

  void note_later_change() {
    Attempt last = last_attempt_of(problem_.finding, reader_.now_ns() / kSecond);
    bool unread = later_->read_once && last.started != 0 &&
                  later_->change.time_ns / kSecond > std::max(last.started, last.retried);
    note("It failed already before {}'s later change{}.", bus::shown_name(later_->change.author),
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

  // A slow start looks like a failing probe, as long as the program reports no error. If no Pod
  // serves, it is a failure after a minute in any case.
  bool may_be_starting() const {
    constexpr int64_t kPatienceSeconds = 60;
    const diagnosis::Finding& finding = problem_.finding;
    if (problem_.aspect != kProbe || (witness_ && witness_->failed != 0)) return false;
    if (reader_.diagnose(finding.subject, true))
      return finding.working_pod && !clues_.has_output && !failure_seconds_of(finding);
    return finding.working_pod || finding.start + kPatienceSeconds > reader_.now_ns() / kSecond;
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
      // If the failing Pod was never ready, any Pod that was has got further.
      auto seconds = failure_seconds_of(problem_.finding);
      if (seconds && was_never_ready(problem_.finding.pod)) seconds = 0;
      witness_ = witness_among(reader_, std::move(pods), seconds);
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
    const auto rollout = std::ranges::find_if(own_changes_, [&](const Change& change) {
      return change.revision < failing_since_ && starts_pods(change);
    });
    if (!witness_ && rollout != own_changes_.end() && rollout->type == Change::Type::kChanged)
      try_pods(some_pods_of(reader_, workload, Revision(rollout->revision - 1)));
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

  // A mistake that is made again after its undo counts once, as the later change.
  void add_reverted(Suspect one) {
    auto again = std::ranges::find_if(suspects_, [&](const Suspect& later) {
      const auto &was = one.change.fields, &is = later.change.fields;
      return later.change.object == one.change.object &&
             later.change.revision > one.reversal->revision && !was.empty() && !is.empty() &&
             was[0].path == is[0].path && was[0].after == is[0].after;
    });
    bool repeated = again != suspects_.end();
    if (repeated && one.reversal->time_ns >= out_.since_ns)
      first_tries_.emplace(again->change.revision, one);
    (one.over || repeated ? repaired_ : suspects_).push_back(std::move(one));
  }

  bool came_during_repaired(const Change& change) const {
    return std::ranges::any_of(repaired_, [&](const Suspect& fault) {
      return fault.change.revision < change.revision && change.revision < fault.reversal->revision;
    });
  }

  void add(Suspect one) { add_suspect(std::move(one), &suspects_); }

  void report_confinement(const std::string& sentence) {
    for (Suspect& one : suspects_) one.notes.push_back(sentence);
    nobody_.evidence = sentence;
    nobody_.by_hand = "ask the Service's owner for a NetworkPolicy. " +
                      confinement::how_to_lift(problem_.workload.ns(), confinement::Rule::kNetwork);
  }

  void add_dns_setting(const Dependencies& around) {
    // This read records a missing right, because here the settings are a likely cause.
    if (clues_.unresolved && !around.outside.empty()) reader_.get(settings::key());
    auto one = suspect_dns_setting(reader_, problem_, clues_);
    if (one && one->change.revision > baseline()) add(*std::move(one));
  }

  void clear_later_changes(const Testimony& pods) {
    std::ranges::stable_sort(suspects_, std::greater<>(), &Suspect::strength);
    size_t probes = 0;
    for (Suspect& one : suspects_) {
      if (problem_.aspect == kCertificate) {
        auto then = reader_.diagnose(problem_.finding.subject, false, Revision(one.change.revision),
                                     one.change.time_ns);
        if (!then || then->reason != problem_.finding.reason)
          one.clear("The certificate was good then, and has only aged.");
      }
      // An earlier fault that has been repaired can have hidden a second one.
      if (one.change.cleared || came_during_repaired(one.change)) continue;
      std::optional<int64_t> start;
      if (probes++ < kMaxProbes) {
        auto first = first_tries_.find(one.change.revision);
        start = pods.failed_before(first == first_tries_.end() ? one : first->second);
      } else if (one.change.time_ns > out_.since_ns + kSecond) {
        start = out_.since_ns / kSecond;
      }
      if (!start) continue;
      out_.since_ns = std::min(out_.since_ns, *start * kSecond);
      if (one.strength >= Strength::kDiffers) later_ = one;
      one.clear("The failures began before it.");
    }
  }

  std::optional<Check> decision() {
    auto began =
        lacks_room_ ? inquiry::revision_of(reader_, {0, out_.since_ns - 3 * kSecond}) : Revision();
    Period period{baseline(), began && began->value() > baseline() ? began->value() : 0};
    if (problem_.aspect == kAdmission) return admission_check(reader_, problem_, period);
    if (problem_.aspect == kPlacement && problem_.finding.pod)
      return placement_check(reader_, problem_, period);
    if (problem_.workload.kind().builtin_resource() != "services") return std::nullopt;
    return service_check(reader_, problem_.workload.key(), std::nullopt, period);
  }

  void repeat_decision() {
    std::optional<Check> check = decision();
    if (!check) return;
    uint64_t after = lacks_room_ ? baseline() : 0;
    std::vector<Change> changes = changes_after(reader_, check->inputs, after);
    for (const Suspect& one : suspects_) {
      if (one.change.revision <= after && !one.reversal) changes.push_back(one.change);
    }
    Repetition result = repeat(reader_, *check, changes);
    if (result.known) out_.checked.push_back(check->name);
    still_refused_ = result.fails;
    // A check that never passes has another obstacle, and gives no alibi.
    if (result.complete && !result.breach) result.cleared.clear();
    for (Suspect& one : suspects_) {
      if (std::ranges::count(result.cleared, one.change.revision, &Change::revision) > 0) {
        one.clear(fmt::format("Without it, the check of {} fails too.", check->name));
      } else if (result.breach && one.change.revision < result.breach->revision) {
        one.clear(fmt::format("With it, the check of {} still passed.", check->name));
      } else if (result.complete ||
                 (result.known && !result.fails && lacks_room_ && !one.reversal &&
                  one.change.object != problem_.workload.key())) {
        one.strength = std::min(one.strength, Strength::kOpen);
      }
    }
    never_passed_ = result.fails && result.complete && !result.breach;
    if (!result.breach) return;
    add(suspect_of(problem_, *check, result));
    auto scales = [&](const Change& change) {
      return change.object == problem_.workload.key() && only_scales(change);
    };
    if (!lacks_room_ || !scales(*result.breach)) return;
    std::erase_if(changes, scales);
    look_behind_scaling(*check, result, repeat(reader_, *check, changes));
  }

  // A scaling is only the trigger if an earlier change has taken the room that it needs.
  void look_behind_scaling(const Check& check, const Repetition& scaling, const Repetition& older) {
    if (!older.breach || !older.heals) return;
    const Change& change = *older.breach;
    // Any scaling fits without a new quota. One that left room may be as it was meant to be.
    bool left_room = change.type == Change::Type::kCreated && problem_.finding.working_pod &&
                     creation_of(reader_, problem_.finding.working_pod) > change.revision;
    if (left_room && creation_ && creation_->author == change.author) return;
    add(suspect_of(problem_, check, older));
    if (left_room) return;
    std::erase_if(suspects_,
                  [&](const Suspect& s) { return s.change.revision == scaling.breach->revision; });
    for (Suspect& one : suspects_) {
      one.trigger = scaling.breach;
      one.trigger_heals = scaling.heals;
    }
  }

  // Without a strong suspect, the reason can lie in a backend, a machine, or the very first
  // version.
  void look_beyond_changes(const Dependencies& around) {
    if (new_content_ && strongest_of(suspects_) < Strength::kFits) suspect_new_content();
    const Strength best = strongest_of(suspects_);
    if (!around.outside.empty() && best < Strength::kFits) nobody_.hints.insert(Hint::kOutsidePeer);
    if (around.failing && around.failing->subject != out_.subject &&
        best < (clues_.of_peer() ? Strength::kValueNamed : Strength::kFits)) {
      evidence_.root = around.failing;
    } else if (best >= Strength::kFits || nobody_.fault != Fault::kNone) {
      return;
    } else if (problem_.finding.report.has(diagnosis::Topic::kCsiDriver)) {
      nobody_.notes.emplace_back("Changes of the driver's own workloads weren't checked.");
      nobody_.saw_all = false;
    } else if (clues_.symptom == Symptom::kWaiting) {
      nobody_.evidence = "The start is slow, but nothing has reported a failure.";
      nobody_.saw_all = false;
    } else if (best < Strength::kDiffers && problem_.aspect == kImage && clues_.unresolved &&
               suspect_creation(false)) {
      return;
    } else if (!report_fault(around) && best < Strength::kDiffers &&
               !suspect_deletion(problem_.finding.missing) && !suspect_creation(true) &&
               !suspect_failed_job() && !suspect_rollout() &&
               !(lacks_room_ && creation_ && was_obstructed())) {
      describe_no_change();
      point_beyond_record(around);
    }
  }

  // Returns false if the usual search is still needed: a change may have set a wrong name.
  bool report_pushed_image() {
    auto fault = problem_.aspect == kImage ? pushed_fault_of(reader_, problem_.finding, baseline())
                                           : std::nullopt;
    if (!fault) return false;
    nobody_.by_hand = fault->advice;
    if (fault->of_nodes) {
      report_fault(Fault::kMachine, fault->evidence, fault->advice);
      for (Suspect& one : suspects_) one.strength = std::min(one.strength, Strength::kOpen);
      return true;
    }
    if (suspect_deletion(fault->removed)) {
      suspects_.back().by_hand = fault->advice;
      return true;
    }
    note("{}", fault->evidence);
    return false;
  }

  // It is weighed as a change of the image would be.
  void suspect_new_content() {
    std::string evidence = fmt::format(
        "The image {} has other content than in the last Pod that worked.", new_content_->image);
    std::string advice =
        fmt::format("give the name its earlier content again, {}", new_content_->id_before);
    if (new_content_->import) {
      new_content_->import->evidence = std::move(evidence);
      suspects_.push_back({.change = *new_content_->import,
                           .strength = clues_.of_loading ? Strength::kFits : Strength::kDiffers,
                           .hints = {Hint::kNewPodsFail},
                           .heals = false,
                           .by_hand = std::move(advice)});
    } else if (clues_.of_loading ||
               (nobody_.hints.empty() && strongest_of(suspects_) == Strength::kNone)) {
      report_fault(Fault::kOutside, std::move(evidence), std::move(advice));
      nobody_.saw_all = false;
    } else {
      note("{}", evidence);
      nobody_.saw_all = false;
    }
  }

  void report_fault(Fault fault, std::string evidence, std::string by_hand) {
    nobody_.fault = fault;
    nobody_.evidence = std::move(evidence);
    nobody_.by_hand = std::move(by_hand);
  }

  bool waits_for_range(const std::string& name) {
    boost::json::object node = json_of(reader_.get({&schema::builtin_kind("", "nodes"), "", name}));
    return std::ranges::any_of(
        array_in(object_in(node, "status"), "conditions"), [](const auto& c) {
          return text_in(c.as_object(), "message") == pod_network::kNoPodRange;
        });
  }

  bool report_fault(const Dependencies& around) {
    const Object& pod = problem_.finding.pod;
    if (around.full_claim) {
      nobody_.full_volume = name(*around.full_claim);
      report_fault(Fault::kMachine,
                   "The error reports that no space is left, and the data is on this volume.",
                   fmt::format("free space in {}, or enlarge its volume", nobody_.full_volume));
      if (!clues_.over_quota) blame_pool(reader_, *around.full_claim, out_.subject.ns, &nobody_);
    } else if (clues_.symptom == Symptom::kMachine && pod) {
      std::string node = pod.field("spec.nodeName").value_or("");
      if (waits_for_range(node)) {
        nobody_.evidence = fmt::format("node/{} has no Pod range, because all are in use.", node);
        nobody_.by_hand = "add a range with `kubus range add CIDR`";
        return true;
      }
      report_fault(
          Fault::kMachine,
          fmt::format("The error is about the system of node/{}, and names no change.", node),
          fmt::format("repair the machine of node/{}; `kubus doctor` there checks it", node));
    } else if (strongest_of(suspects_) >= Strength::kDiffers) {
      return false;
    } else if (problem_.aspect == kImage && clues_.of_peer() &&
               clues_.symptom != Symptom::kRejected) {
      report_fault(
          Fault::kOutside, "The registry can't be reached, or answers with an error of its own.",
          "check the registry's name and state, or load the image with `kubus image import`");
    } else if (!around.outside.empty() && strongest_of(suspects_) != Strength::kPlausible) {
      report_fault(Fault::kOutside, around.outside,
                   "check that peer, and the network that leads to it");
    }
    return nobody_.fault != Fault::kNone;
  }

  // Completes what holds if the suspect is blamed.
  void describe_repair(Suspect* one) {
    if (one->change.cleared || !one->by_hand.empty() || finished_.contains(one->change.revision))
      return;
    const bool on_record =
        (problem_.aspect & (kRunning | kProgress)) == 0 && !has_backends() && !lacks_room_;
    one->proof |= one->strength >= (on_record ? Strength::kValueNamed : Strength::kProven);
    const bool broke_running =
        witness_ && witness_->failed != 0 && (problem_.aspect & kRunning) != 0;
    if (!one->trigger && !broke_running && !one->of_backend) one->trigger = trigger_of(one->change);
    if (one->replaces)
      one->notes.push_back(fmt::format("It replaces a deleted {}.", one->change.object.kind->kind));
    if (!one->heals) {
      one->by_hand = "no single undo is enough: a later change is in the way too";
    } else if (one->replaces || one->change.type != Change::Type::kCreated) {
      one->by_hand = repair_by_hand(one->change);
    }
    one->heals &= !one->replaces;
  }

  // For the case that the undo is refused, as when the field has changed again.
  std::string repair_by_hand(const Change& cause) const {
    if (cause.fields.empty()) return "";
    const inquiry::FieldChange& field = cause.fields.front();
    if (const std::string own = own_phrase(field); !own.empty())
      return fmt::format("take back revision {} in your files: {}", cause.revision, own);
    std::string what = fmt::format(
        "{} of {}", field.before || field.after ? field_name(field.path) : field_text(field),
        name_in(cause.object, out_.subject.ns));
    if (!field.before) return fmt::format("{} {}", field.after ? "remove" : "restore", what);
    constexpr size_t kMaxValueBytes = 48;
    std::string value = boost::json::serialize(*field.before);
    // Others may have edited further lines of a file since.
    return value.size() > kMaxValueBytes
               ? fmt::format("take back what revision {} changed in {}", cause.revision, what)
               : fmt::format("set {} back to {}", what, value);
  }

  // A change of another object reaches the workload with its next new Pod.
  std::optional<Change> trigger_of(const Change& cause) {
    bool pods_are_older = problem_.finding.pod && failing_since_ < cause.revision;
    if (cause.object == problem_.workload.key() || pods_are_older) return std::nullopt;
    std::optional<Change> out;
    for (const Change& change : own_changes_) {
      bool in_time = failing_since_ == 0 || change.revision < failing_since_;
      if (change.revision > cause.revision && in_time && starts_pods(change)) out = change;
    }
    if (!out && failing_since_ != 0) out = outside_cause_of(reader_, failing_since_);
    if (!out || out->revision <= cause.revision || belong_together(reader_, cause, *out))
      return std::nullopt;
    return out;
  }

  // The missing object may have been deleted before the workload needed it.
  bool suspect_deletion(const std::optional<ObjectKey>& missing) {
    auto deletion = missing ? deletion_of(reader_, *missing) : std::nullopt;
    if (!deletion) return false;
    deletion->evidence = "It removed what is missing.";
    std::erase_if(suspects_,
                  [&](const Suspect& one) { return one.change.revision == deletion->revision; });
    suspects_.push_back({.change = *deletion, .strength = Strength::kProven, .proof = true});
    return true;
  }

  // Everything about a program that never ran is a possible reason. Only a limit stands out, or a
  // variable that the error objects to.
  bool stands_out(Change* creation) {
    bool memory = problem_.aspect == kMemory;
    Suspect one{*creation};
    std::erase_if(one.change.fields, [&](const inquiry::FieldChange& field) {
      if (memory) return !field.path.ends_with("limits.memory");
      return !field.path.contains(".env[") || !field.path.ends_with("].value");
    });
    weigh(problem_, clues_, program_, &one);
    *creation = one.change;
    return clues_.symptom == Symptom::kOther && one.strength >= Strength::kFits;
  }

  // Whether the Pods would have had room before an older change. Either change may be the mistake.
  bool was_obstructed() {
    constexpr int64_t kShortly = 3600 * kSecond;
    if (!still_refused_) return false;
    Check check = problem_.aspect == kAdmission ? admission_check(reader_, problem_, {})
                                                : placement_check(reader_, problem_, {});
    std::vector<Change> changes = changes_after(reader_, check.inputs, 0);
    std::erase_if(changes, [&](const Change& change) {
      return change.type == Change::Type::kCreated || change.author == creation_->author ||
             change.time_ns < creation_->time_ns - kShortly;
    });
    Repetition result = repeat(reader_, check, changes);
    if (!result.breach) return false;
    Suspect earlier = suspect_of(problem_, check, result);
    if (!earlier.change.by_cluster) {
      earlier.strength = Strength::kPlausible;
      earlier.change.evidence += " But it may be intended.";
    }
    add(std::move(earlier));
    return true;
  }

  // `provable`: false if the error can have a reason outside the record too.
  bool suspect_creation(bool provable) {
    if (witness_ || !creation_ || problem_.aspect == kCertificate) return false;
    if (creation_->author.empty()) return false;  // only the export begins there
    constexpr int64_t kFirstStart = 60 * kSecond;
    if (out_.since_ns > creation_->time_ns + kFirstStart) return false;  // it may have worked
    Change creation = *creation_;
    for (inquiry::FieldChange& field : creation.fields) field.before.reset();
    int score = rank_fields(problem_, {creation.object, true, false, {}}, &creation);
    bool runs = (problem_.aspect & kRunning) != 0;
    if (runs && !stands_out(&creation)) {
      creation.fields.clear();
      creation.evidence = "It has never worked.";
      constexpr int64_t kBriefSeconds = 5;
      if (creation.by_cluster || witness_among(reader_, {problem_.finding.pod}, kBriefSeconds))
        return false;
      if (suspect_failed_job()) return true;
      finished_.insert(creation.revision);
      add({.change = creation,
           .strength = Strength::kOpen,
           .hints = {Hint::kNewPodsFail},
           .heals = false});
      return false;
    }
    if (lacks_room_ && was_obstructed()) return true;
    creation.fields.resize(score >= kTypical && (score > kTypical || !lacks_room_) ? 1 : 0);
    auto outside =
        creation.by_cluster ? outside_cause_of(reader_, creation.revision) : std::nullopt;
    Suspect one{.change = outside.value_or(creation), .strength = Strength::kSeparates};
    one.change.evidence = "It has never worked." + (runs ? " " + creation.evidence : "");
    one.proof = provable && !runs && (problem_.finding.missing || !reader_.lacks_rights());
    one.heals = one.removes = one.change.type == Change::Type::kCreated;
    one.by_hand = nobody_.by_hand;
    finished_.insert(one.change.revision);
    add(std::move(one));
    return true;
  }

  // A release doesn't go on after its Job has failed.
  bool suspect_failed_job() {
    const bool is_job = problem_.workload.kind().builtin_resource() == "jobs";
    const bool has_failed = is_job && creation_ && (problem_.aspect & kRunning) != 0;
    const auto release = has_failed ? release_of(reader_, *creation_) : std::nullopt;
    if (!release) return false;
    Suspect one{.change = *creation_, .strength = Strength::kDiffers, .heals = false};
    one.hints = {Hint::kNewPodsFail};
    // These are the differences from the Job of the release before, if there was one.
    std::erase_if(one.change.fields, [](const inquiry::FieldChange& field) {
      return !field.before || !field.path.starts_with("spec.template.spec");
    });
    one.change.evidence =
        fmt::format("Release {} started this Job, which has never completed.", release->revision());
    one.by_hand = fmt::format("read `kubus logs {}`, correct the fault, and release again",
                              name_in(problem_.workload.key(), ""));
    add(std::move(one));
    return true;
  }

  // If there has been no room for one more Pod since the old ones started, then any rollout stops.
  bool suspect_rollout() {
    if (!never_passed_ || !suspects_.empty() || !problem_.finding.working_pod ||
        problem_.workload.kind().builtin_resource() != "deployments")
      return false;
    auto rollout = std::ranges::find_if(own_changes_, [&](const Change& change) {
      return change.revision < failing_since_ && starts_pods(change);
    });
    if (rollout == own_changes_.end() || rollout->revision <= baseline()) return false;
    rollout->evidence = "It started a rollout, and a new Pod has no room beside the old ones.";
    finished_.insert(rollout->revision);
    add({.change = *rollout, .strength = Strength::kFits});
    return true;
  }

  // Names the places whose state the history doesn't have.
  void point_beyond_record(const Dependencies& around) {
    if (program_.has_unrecorded_inputs && !sees_execs(reader_))
      nobody_.unchecked.emplace_back(
          "exec, which needs `--audit-access on` and the right to audit");
    if (around.backends.empty() || !witness_ || witness_->failed == 0) return;
    for (const ObjectKey& key : around.backends)
      nobody_.notes.push_back(fmt::format("The Pods depend on {}.", name(key)));
    nobody_.by_hand = fmt::format("check the backend's state and data: `kubus logs {}`",
                                  name_in(around.backends[0], ""));
    nobody_.confirmation = fmt::format("First {}.", nobody_.by_hand);
  }

  // A lower limit can let a Pod start, and harm it only under load.
  void suspect_new_limits() {
    constexpr int64_t kSoon = 300 * kSecond;
    for (Change change : own_changes_) {
      std::erase_if(change.fields, [&](const inquiry::FieldChange& field) {
        return !field.path.contains("resources.limits") ||
               weight_of(*change.object.kind, field, problem_.aspect) == 0;
      });
      if (change.fields.empty() || change.type != Change::Type::kChanged ||
          change.revision > witness_->created || change.time_ns + kSoon < witness_->failed_ns)
        continue;
      change.evidence = "It lowered a limit, and the first Pod with it worked only briefly.";
      return add({.change = std::move(change), .strength = Strength::kPlausible});
    }
  }

  // Tools put a checksum into the template for content that the reader may not see.
  void suspect_annotations(const Testimony& pods) {
    for (Change change : own_changes_) {
      std::erase_if(change.fields, [](const inquiry::FieldChange& field) {
        return !path_in_pod(field.path).starts_with("metadata.annotations") ||
               field.path.ends_with("/restartedAt]");
      });
      if (change.fields.empty() || change.type != Change::Type::kChanged ||
          change.revision <= (witness_ ? witness_->created : baseline()) ||
          change.revision > failing_since_)
        continue;
      Suspect one{.change = std::move(change), .strength = Strength::kOpen};
      pods.compare_pods(&one);
      add(std::move(one));
    }
  }

  void describe_no_change() {
    std::vector<std::string>& notes = nobody_.notes;
    if (problem_.output_lost) {
      nobody_.evidence =
          "Without the last output, which `kubus export --with-output` includes, nothing links a "
          "change to the failure.";
    } else if (!suspects_.empty()) {
      auto is_cleared = [](const Suspect& one) { return one.change.cleared; };
      nobody_.evidence = std::ranges::all_of(suspects_, is_cleared)
                             ? "Each recent change of its inputs has an alibi."
                             : "The evidence is too weak to blame a change.";
    } else if (witness_ &&
               witness_->pod.uid() != (problem_.finding.pod ? problem_.finding.pod.uid() : "")) {
      if (!reader_.lacks_rights() && problem_.finding.pod)
        notes.emplace_back("The Pods have the same inputs as the last one that worked.");
    } else if (witness_) {
      notes.emplace_back("The Pod worked before with the same inputs.");
    } else if (creation_) {
      notes.push_back(fmt::format("It is as {} created it at {}.",
                                  bus::shown_name(creation_->author),
                                  inquiry::short_time(creation_->time_ns, reader_.now_ns())));
    } else {
      notes.emplace_back("The history doesn't reach back to a time when it worked.");
      nobody_.saw_all = false;
    }
  }

  Reader& reader_;
  const Case& problem_;
  Explanation& out_;
  Clues clues_;
  std::vector<Change> own_changes_;  // of the workload, newest first
  bool lacks_room_;
  std::optional<Change> creation_;
  uint64_t failing_since_ = 0;  // the creation of the failing Pod
  std::optional<Witness> witness_;
  Evidence evidence_{.nobody = {.saw_all = true}};
  std::vector<Suspect>& suspects_ = evidence_.suspects;
  NoChange& nobody_ = evidence_.nobody;
  std::set<uint64_t> finished_;              // the suspects that need no describe_repair()
  std::vector<Suspect> repaired_;            // the problem has outlasted their reversal
  std::optional<Suspect> later_;             // the first suspect that came after the problem
  std::map<uint64_t, Suspect> first_tries_;  // by the revision that repeats them
  Program program_;
  std::optional<NewContent> new_content_;
  bool still_refused_ = false;  // the repeated decision fails
  bool never_passed_ = false;   // it also fails without all changes since the witness
};

}  // namespace

Evidence evidence_of_pods(Reader& reader, const Case& problem, Explanation* out) {
  if (problem.aspect != 0) return Investigation(reader, problem, out).run();
  using enum diagnosis::Reason;
  const bool of_machine =
      std::ranges::count(std::array{kNodeLost, kNodeNotReady, kNodeFull, kNodeCloned, kStoreFull},
                         problem.finding.reason) > 0 &&
      problem.finding.message != pod_network::kNoPodRange;
  return {.nobody = {.saw_all = true, .fault = of_machine ? Fault::kMachine : Fault::kNone}};
}

void blame_pool(Reader& reader, const ObjectKey& claim, const std::string& ns, NoChange* out) {
  const Object object = reader.get(claim);
  if (!object) return;
  // The role `edit` may not read volumes.
  if (storage::class_of_claim(object).value_or("") != storage::kSnapshotClass) {
    const auto volume = inquiry::read_object(
        reader, {&schema::builtin_kind("", "persistentvolumes"), "", storage::volume_of(object)});
    if (!volume || !storage::is_pooled(*volume)) return;
  }
  out->full_volume = "the pool of " + name_in(claim, ns);
  out->evidence = "No space is left. At its own limit, the claim would report an exceeded quota.";
  out->by_hand = "delete snapshots, or grow the pool with `kubus up --pool SIZE` on its machine";
}

}  // namespace kubus::explanation
