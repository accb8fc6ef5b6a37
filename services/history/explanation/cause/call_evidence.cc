#include "services/history/explanation/cause/call_evidence.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "services/history/explanation/cause/dependencies.h"
#include "services/history/explanation/place/named_peers.h"
#include "services/history/explanation/record/changes.h"

namespace kubus::explanation {
namespace {

using calls::Failure;

constexpr const char* kOnlyItsTime = "Only its time links it to the place of the fault.";

class CallEvidence {
 public:
  CallEvidence(Reader& reader, CallGraph& graph, const RequestPath& path, const Clues& clues,
               std::vector<Suspect>* suspects)
      : reader_(reader),
        graph_(graph),
        path_(path),
        clues_(clues),
        call_(path.last_call()),
        suspects_(*suspects) {}

  void run() {
    find_near_inputs();
    for (Suspect& one : suspects_) {
      // Old Pods keep their connections through a fault that only new connections meet.
      if (one.strength == Strength::kSeparates && (is_unreachable() || is_refused_login()) &&
          call_ != nullptr)
        one.strength = Strength::kDiffers;
      if (!is_near(one)) continue;
      if (one.strength >= Strength::kPlausible && (one.quoted || fits_failure(one.change))) {
        one.strength = std::max(one.strength, one.quoted ? Strength::kNamed : Strength::kFits);
        if (!one.quoted) one.change.evidence += " Such a change causes this kind of failure.";
      }
      suspect_unread_credential(&one);
    }
    const bool has_lead = std::ranges::any_of(suspects_, [&](const Suspect& one) {
      return is_near(one) && one.strength >= Strength::kDiffers;
    });
    for (Suspect& one : suspects_) {
      if (one.change.cleared || one.strength > Strength::kDiffers || one.quoted || is_near(one))
        continue;
      if (!has_lead && beyond_.contains(one.change.object)) continue;
      one.strength = Strength::kNone;
      one.change.evidence = kOnlyItsTime;
    }
    if (call_ != nullptr) repeat_connection();
    for (const Hop& hop : graph_.hops_in(path_.tiers[0].workload.ns)) suspect_other_caller(hop);
  }

 private:
  static constexpr int64_t kShortlySeconds = 120;

  bool fails_with(std::initializer_list<Failure> kinds) const {
    return call_ != nullptr && call_->fails_with(kinds);
  }
  bool is_lookup() const { return call_ != nullptr && call_->peer.type == calls::PeerType::kDns; }
  bool is_unreachable() const {
    return fails_with({Failure::kRefused, Failure::kUnanswered}) && !call_->worse->new_peer;
  }
  bool is_refused_login() const {
    return fails_with({Failure::kDenied, Failure::kHandshake}) ||
           clues_.symptom == Symptom::kRejected;
  }

  void add_inputs(const Tier& tier, std::set<ObjectKey>* out) const {
    out->insert(tier.workload);
    for (const SeenPod& one : tier.pods) {
      out->insert(one.pod.key());
      for (const auto& reference : references::references_of(one.pod.kind(), json_of(one.pod)))
        out->insert(reference.target);
    }
  }

  void find_near_inputs() {
    if (fails_with({Failure::kLoss})) return;  // no object makes a network lose some packets
    if (call_ == nullptr) near_ = path_.routes;
    for (const auto& [service, depth] : path_.services) {
      if (call_ == nullptr ? depth == 0 : service == call_->service) near_.insert(service);
    }
    for (const Tier* tier : path_.ends()) {
      // No setting of a caller closes the address that it has always used.
      if (is_unreachable() && !is_lookup() && tier->workload == call_->caller) continue;
      add_inputs(*tier, &near_);
      for (const Hop* hop : graph_.hops_from(tier->workload)) {
        if (!hop->service) continue;
        if (is_lookup()) near_.insert(*hop->service);
        // Good calls don't clear a peer whose errors are hidden, or whose answers may break the
        // code.
        if (tier->workload != path_.place || is_unreachable() || path_.is_slow()) continue;
        if (!hop->hides_errors() && !clues_.of_bug) continue;
        beyond_.insert(*hop->service);
        for (const ObjectKey& workload : graph_.workloads_behind(hop->service)) {
          if (const Tier* next = path_.tier_of(workload)) add_inputs(*next, &beyond_);
        }
      }
    }
  }

  // A policy can only make a connection wait. A Job or an exec can have changed any data.
  bool is_near(const Suspect& one) const {
    if (one.change.object.kind->builtin_resource() == "networkpolicies")
      return call_ == nullptr || is_unreachable() ||
             fails_with({Failure::kAbandoned, Failure::kOverdue});
    return one.change.act || near_.contains(one.change.object);
  }

  bool fits_failure(const Change& change) const {
    auto touches = [&](std::initializer_list<const char*> parts) {
      return std::ranges::any_of(change.fields, [&](const inquiry::FieldChange& field) {
        return has_any(field.path, parts);
      });
    };
    if (change.object.kind->builtin_resource() == "services") {
      return (is_unreachable() || is_lookup()) &&
             (change.type == Change::Type::kDeleted ||
              touches({"].targetport", "].port", "spec.selector", "externalname"}));
    }
    if (is_lookup()) return touches({"spec.dns"});
    if (is_refused_login() && call_ != nullptr && call_->service)
      return change.object.kind->confidential || touches({"secretkeyref", "secretname"});
    auto lowers_cpu = [&](const inquiry::FieldChange& field) {
      return field.path.ends_with("limits.cpu") &&
             weight_of(*change.object.kind, field, kProbe) > 0;
    };
    return path_.is_slow() && change.object == path_.place &&
           std::ranges::any_of(change.fields, lowers_cpu);
  }

  // After a rotation, the fault is that the caller's Pods haven't read the new value.
  void suspect_unread_credential(Suspect* one) const {
    const ObjectKey& secret = one->change.object;
    const int64_t time = one->change.time_ns / kSecond;
    if (call_ == nullptr || !is_refused_login() || one->change.type != Change::Type::kChanged ||
        one->strength >= Strength::kDiffers || time > path_.rise.latest ||
        time + kShortlySeconds < path_.rise.earliest)
      return;
    const Tier* caller = path_.tier_of(call_->caller);
    const SeenPod* pod = caller != nullptr ? caller->sample() : nullptr;
    if (pod == nullptr || pod->started > time) return;
    auto reads_it = [&](const Tier* tier) {
      return tier->sample() != nullptr && secrets_read_by(tier->sample()->pod).contains(secret);
    };
    // Of several Secrets, only one that both ends read is known to be for this login.
    if (!reads_it(caller) ||
        (secrets_read_by(pod->pod).size() > 1 && std::ranges::count_if(path_.ends(), reads_it) < 2))
      return;
    one->strength = Strength::kFits;
    one->heals = false;
    one->restart = fmt::format("kubus rollout restart {}", name_in(caller->workload, ""));
    one->change.cleared = false;
    one->change.evidence = fmt::format(
        "It changed a credential, and logins fail since then. The Pods of {} started with the "
        "earlier value.",
        caller->workload.name);
  }

  void repeat_connection() {
    if (!call_->service || !(is_unreachable() || fails_with({Failure::kAbandoned, Failure::kOverdue,
                                                             Failure::kDropped})))
      return;
    const Period period{reader_.revision_at(path_.rise.earliest - requests::kRecentSeconds).value(),
                        path_.calm.value()};
    const Check check = service_check(reader_, *call_->service, call_->caller, period);
    const Repetition result =
        repeat(reader_, check, changes_after(reader_, check.inputs, period.first));
    if (result.breach) add_suspect(suspect_of({.aspect = kRouting}, check, result), &suspects_);
  }

  // Returns what the calls of a workload beside the path did at the onset, as a suspect without its
  // change. It can overload a peer, hold its locks or connections, or stop emptying its queue.
  Suspect part_of_other_caller(const Hop& hop, const std::set<ObjectKey>& callees) {
    constexpr int64_t kSpanSeconds = 30;
    const int64_t calm = path_.rise.earliest - kSpanSeconds, start = path_.rise.start;
    auto load = [&](const Hop& one, int64_t from) {
      const calls::Tally sum = one.timeline.sum(from, from + kSpanSeconds);
      return sum.calls() - sum.failures();
    };
    auto suspect = [](Strength strength, std::string evidence) {
      return Suspect{.change = {.evidence = std::move(evidence)}, .strength = strength};
    };
    uint64_t others = 0;
    for (const Hop* other : graph_.hops_beside(hop)) others += load(*other, calm);
    // The metrics may not reach back two spans.
    const bool has_past = std::ranges::any_of(graph_.hops_in(hop.caller.ns), [&](const Hop& one) {
      return one.timeline.steps.begin()->first <= calm - kSpanSeconds / 2;
    });
    const uint64_t usual = load(hop, has_past ? calm - kSpanSeconds : calm),
                   peak = std::max(load(hop, start - kSpanSeconds), load(hop, start));
    if (std::ranges::none_of(callees, [&](const ObjectKey& key) { return path_.passes(key); })) {
      if (3 * load(hop, start) >= usual) return {};
      return suspect(Strength::kPlausible,
                     fmt::format("Since then, it hardly calls {}.", hop.peer.name));
    }
    if (peak >= std::max<uint64_t>({3 * usual, 2 * others, 2 * kSpanSeconds}))
      return suspect(Strength::kFits,
                     fmt::format("Then it made {} calls to {} in {} s. Before, it made {}.", peak,
                                 hop.peer.name, kSpanSeconds, usual));
    const int64_t first = hop.timeline.steps.begin()->first;
    if (!path_.place || !callees.contains(*path_.place) || first >= path_.rise.latest ||
        first < calm)
      return {};
    if (first + requests::kIntervalSeconds < path_.rise.earliest)
      return suspect(Strength::kPlausible,
                     fmt::format("It began to call {} shortly before.", hop.peer.name));
    return suspect(Strength::kDiffers,
                   fmt::format("The failures began with its first calls to {}.", hop.peer.name));
  }

  void suspect_other_caller(const Hop& hop) {
    if (!hop.service || fails_with({Failure::kLoss, Failure::kHandshake}) ||
        path_.passes(hop.caller) ||
        std::ranges::count(path_.services, hop.service, &std::pair<ObjectKey, size_t>::first) == 0)
      return;
    Suspect one = part_of_other_caller(hop, graph_.workloads_behind(hop.service));
    // Refused logins are repeated quickly, so that load is only a consequence.
    if (one.strength == Strength::kFits && is_refused_login()) one = {};
    for (Change& change : changes_after(reader_, {hop.caller}, 0)) {
      const int64_t time = change.time_ns / kSecond;
      if (change.by_cluster || time > path_.rise.latest ||
          time + kShortlySeconds < path_.rise.start)
        continue;
      if (change.type == Change::Type::kCreated) {
        if (one.strength == Strength::kNone) return;
        change.fields.clear();
      }
      // The undo of a Job stops its load, but doesn't revert what it has written.
      change.act = one.strength < Strength::kFits && hop.caller.kind->group == "batch";
      change.evidence = one.strength == Strength::kNone ? kOnlyItsTime : one.change.evidence;
      one.change = std::move(change);
      return add_suspect(std::move(one), &suspects_);
    }
  }

  Reader& reader_;
  CallGraph& graph_;
  const RequestPath& path_;
  const Clues& clues_;
  const Hop* call_;  // null: the Pods that the route leads to fail by themselves
  std::vector<Suspect>& suspects_;
  std::set<ObjectKey> near_;    // the inputs of the call's ends
  std::set<ObjectKey> beyond_;  // those of peers that the calls can't clear
};

}  // namespace

void weigh_by_calls(Reader& reader, CallGraph& graph, const RequestPath& path, const Clues& clues,
                    std::vector<Suspect>* suspects) {
  KUBUS_CHECK(!path.tiers.empty());
  CallEvidence(reader, graph, path, clues, suspects).run();
}

}  // namespace kubus::explanation
