#include "services/controllers/guards/round.h"

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/controllers/guards/exemptions.h"
#include "services/controllers/guards/postponed.h"
#include "services/controllers/guards/revert.h"
#include "services/controllers/guards/text.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/verdict/compared_requests.h"

namespace kubus::controllers::guard {
namespace {

class Round {
 public:
  Round(const RoundPorts& ports, const Guard& guard, Findings* findings)
      : ports_(ports), found_(*findings), stored_{ports.cluster, ports.log, guard} {}

  Result<int64_t> run() {
    auto decision = reach_decision();
    Status done = decision ? execute(*decision) : decision.error();
    if (done) return decision->next_round;
    auto instead = decide_after_error(current(), done.error(), stored_.now());
    if (!instead) return done.error();
    if (Status s = stored_.write(instead->status); !s) return s.error();
    return instead->next_round;
  }

  // A new leader lacks the facts from before the revert, so it doesn't go on with this check.
  Result<int64_t> check_recovery() {
    Aftermath& seen = found_.aftermath;
    seen.now = stored_.now();
    seen.site.reset();
    const verdict::Poll poll{.time_is_over = true, .gauges = &gauges_, .send = ports_.send_tests};
    // For that read, the store checks the writer's rights to test requests.
    if (found_.observer && inquiry::read_object(stored_.writer, stored_.guard.key) &&
        found_.observer->poll(ports_.cluster, poll)) {
      const verdict::Facts& facts = found_.observer->facts();
      const bool is_rolling = std::ranges::any_of(facts.subjects, [](const auto& one) {
        return verdict::can_restart(*one.first.kind) && !one.second.now.finished;
      });
      if (is_rolling || seen.returned_at == 0) seen.returned_at = is_rolling ? 0 : seen.now;
      seen.site = site_health(facts, std::max(seen.returned_at, stored_.guard.status.end_time));
    }
    const Decision decision = decide_recovery(stored_.guard, seen);
    if (Status s = stored_.write(decision.status); !s) return s.error();
    return decision.next_round;
  }

 private:
  // ---- reading ----

  Result<Decision> reach_decision() {
    const Guard& guard = stored_.guard;
    auto system = inquiry::read_object(ports_.cluster, backups::system_namespace());
    if (!system && system.error().code != Code::kNotFound) return system.error();
    const bool restored = system && guard.first.value() <= backups::restored_revision(*system);
    const int64_t now = stored_.now();
    if (auto early = decide_without_command(current(), {now, found_.polled_at, restored}))
      return *early;
    // For this read, the store checks all rights that the revert needs.
    if (auto allowed = inquiry::read_object(stored_.writer, guard.key); !allowed)
      return allowed.error();
    if (Status s = read_command(); !s) return s.error();
    if (guard.status.state == State::kPending &&
        (guard.confirm_by == 0 || now < guard.confirm_by)) {
      if (Status s = begin_watch(found_.command, &stored_); !s) return s.error();
    }
    auto later = found_.successors.find(ports_.cluster, ports_.guards, guard,
                                        found_.command.changes, found_.command.watched);
    if (!later) return later.error();
    later_ = *std::move(later);
    if (auto due = decide_without_verdict(guard, now)) return *due;
    Guard present = current();
    auto seen = observe(present);
    if (!seen) return seen.error();
    if (std::vector<std::string>& sound = present.status.sound_rules; sound.empty()) {
      std::ranges::copy(sound_rules(found_.observer->facts(), guard.key.ns),
                        std::back_inserter(sound));
      sound.resize(std::min(sound.size(), kMaxListed));
    }
    return decide(present, later_, *seen);
  }

  // Returns the Guard without the holds of Deployments that somebody has given another template
  // since, unless that is a successor. The new template may be a repair.
  Guard current() const {
    Guard out = stored_.guard;
    auto replaces = [&](const kit::EventView& e) {
      auto is_template = [](const std::string& path) { return path.starts_with("spec.template"); };
      return guards::guard_behind(text_of(e->actor()), text_of(e->source())) != out.key &&
             (e->type() == wire::EventType::Deleted ||
              std::ranges::any_of(strings_of(e->changed()), is_template));
    };
    std::erase_if(out.status.held, [&](const Entry& held) {
      const ObjectKey key = held_deployment(out, held);
      if (later_.taken.contains(key)) return false;
      auto versions = inquiry::versions_of(ports_.cluster, key, {.after = out.last});
      return versions && std::ranges::any_of(*versions, replaces);
    });
    return out;
  }

  Status read_command() {
    if (found_.observer) return {};
    auto changes = command_of(stored_.writer, stored_.guard);
    if (!changes) return changes.error();
    std::set<std::string> unlisted;
    auto watched = verdict::find_watched(stored_.writer, *changes, &unlisted, &gauges_);
    if (!watched) return watched.error();
    for (const auto& [key, one] : *watched) {
      found_.problems.insert(diagnosis::problem_key(key));
      found_.namespaces.insert(key.ns);
    }
    std::optional<verdict::Tester> tester;
    if (auto plan = test_requests::plan_of(stored_.guard.object)) {
      tester.emplace(stored_.guard.key.ns, *plan);
      if (Status s = tester->find_targets(stored_.writer, *changes, *watched); !s) return s;
    }
    found_.observer = std::make_unique<verdict::Observer>(*changes, *watched, tester);
    found_.command = {*changes, *watched, unlisted};
    return {};
  }

  Result<Observation> observe(const Guard& guard) {
    using verdict::Outcome;
    Observation out{stored_.now(), end_of_watch(guard, later_, ports_.leading_since)};
    found_.polled_at = out.now;
    verdict::Poll poll{.time_is_over = out.now >= out.until,
                       .gauges = &gauges_,
                       .send = ports_.send_tests,
                       .later = {later_.taken, later_.ended, later_.stay},
                       .earlier = predecessors(ports_.guards, guard, found_.command.watched),
                       .leading_since = ports_.leading_since,
                       .running_since = ports_.figures.listens_since(),
                       .job_wait_seconds = guard.job_wait_seconds};
    for (const Entry& held : guard.status.held) poll.held.insert(held_deployment(guard, held));
    auto verdict = found_.observer->poll(ports_.cluster, poll);
    if (!verdict) return verdict.error();
    out.verdict = *verdict;
    const bool waits = verdict->outcome == Outcome::kWaiting;
    if (!KUBUS_HOLDS(ports_.log, poll.time_is_over || waits || verdict->outcome == Outcome::kBad) ||
        !KUBUS_HOLDS(ports_.log, verdict->outcome <= Outcome::kWaiting || verdict->subject))
      return Error(Code::kInternal, "the verdict is invalid");
    const verdict::Facts& facts = found_.observer->facts();
    for (const ObjectKey& key : poll.held) {
      if (!facts.subjects.contains(key) || canary_has_passed(facts, key)) out.passed.insert(key);
    }
    if (const std::optional<ObjectKey>& subject = out.verdict.subject)
      out.subject = guard.entry_for(*subject, waits ? Revision() : revision_of_fault(*subject),
                                    verdict->reason);
    if (waits || later_.running || (verdict->outcome == Outcome::kBad && later_.is_void()))
      return out;
    auto undone = is_undone(facts);
    if (!undone) return undone.error();
    out.undone = *undone;
    out.replaced_unproven = later_.stay && was_replaced_unproven(facts);
    return out;
  }

  Revision revision_of_fault(const ObjectKey& subject) const {
    for (const ObjectKey& key : {diagnosis::problem_key(subject), subject}) {
      if (auto found = inquiry::read_object(ports_.cluster, key)) return found->revision();
    }
    return {};
  }

  Result<bool> is_undone(const verdict::Facts& facts) const {
    for (const auto& [key, subject] : facts.subjects) {
      if (subject.rollout.effect == releases::Rollout::Effect::kUndone) return true;
    }
    for (const kit::EventView& change : found_.command.changes) {
      auto later = inquiry::versions_of(ports_.cluster, verdict::key_of_change(change),
                                        {.after = stored_.guard.last});
      if (!later) return later.error();
      auto undoes = [&](const kit::EventView& e) {
        return text_of(e->manager()) == patch::kUndoManager && paths_overlap(change, e) &&
               !guards::guard_behind(text_of(e->actor()), text_of(e->source()));
      };
      if (std::ranges::any_of(*later, undoes)) return true;
    }
    return false;
  }

  // ---- acting ----

  Status execute(const Decision& decision) {
    const GuardStatus& next = decision.status;
    if (next.reason == Reason::kNoProblem || next.reason == Reason::kConfirmed) return keep(next);
    if (next.reason == Reason::kUnproven) return give_up(next);
    if (next.state != State::kReverting) return stored_.write(next);
    if (stored_.guard.status.state != State::kReverting) found_.to_revert = decision;
    found_.to_revert.status = next;
    const verdict::Facts& facts = found_.observer->facts();
    const bool has_run = may_have_changed_data();
    found_.aftermath.lacks_snapshot = has_run && !has_snapshots();
    const verdict::SiteHealth site = site_health(facts, facts.changed_at);
    // An earlier Guard that waits for this one judges the site itself.
    const bool checks =
        next.reason == Reason::kProblem && site.has_requests && (has_run || site.failing) &&
        predecessors(ports_.guards, stored_.guard, found_.command.watched).undecided.empty();
    return revert({found_.to_revert, found_.command, later_, facts, ports_.dependents,
                   has_run && has_snapshots() ? data_hint() : "", checks},
                  &stored_, &found_.refused_since);
  }

  Status give_up(GuardStatus unproven) {
    if (has_snapshots() && may_have_changed_data()) {
      unproven.message += data_hint();
    } else if (unproven.rule == verdict::kOldPodsBroken && may_have_changed_data()) {
      unproven.message += text::kNoSnapshot;
    }
    return stored_.write(unproven);
  }

  bool may_have_changed_data() const {
    return verdict::may_have_changed_data(ports_.cluster, found_.command.changes,
                                          found_.command.watched);
  }

  bool has_snapshots() const {
    return stored_.guard.object.annotation(snapshots::kBeforeCommand).has_value();
  }

  std::string data_hint() {
    const Guard& guard = stored_.guard;
    const auto all = inquiry::read_objects(stored_.writer, {&snapshots::kind(), guard.key.ns, {}},
                                           "", "", Revision());
    std::vector<std::string> names;
    for (const Object& one : all ? *all : std::vector<Object>()) {
      if (one.annotation(snapshots::kBeforeCommand) ==
          guard.object.annotation(snapshots::kBeforeCommand))
        names.push_back(guard.entry_for(one.key(), {}).name);
    }
    return text::data_hint(guard, names);
  }

  // An older Problem causes no revert, so while it lasts, nothing shows that the command works.
  bool has_older_problem() const {
    return found_.observer &&
           std::ranges::any_of(found_.observer->facts().subjects, [](const auto& entry) {
             return entry.second.before.finding && entry.second.now.finding;
           });
  }

  // Ends the Guard in one transaction with the deletions that the command has postponed.
  Status keep(const GuardStatus& kept) {
    Result<inquiry::Events> changes = found_.command.changes;
    if (changes->empty()) changes = command_of(ports_.cluster, stored_.guard);
    if (!changes && changes.error().code == Code::kExpired) return stored_.write(kept);
    if (!changes) return changes.error();
    auto postponed = find_postponed(ports_.cluster, stored_.guard.key, *changes);
    if (!postponed) return postponed.error();
    GuardStatus status = kept;
    auto keep_data = [&](const char* why) {
      status.message = kept.message + "; it didn't prune the data, because " + why;
      return stored_.write(status);
    };
    if (postponed->maybe_wanted)
      return keep_data("a workload uses it, or the objects have changed since");
    if (postponed->due.empty()) return stored_.write(kept);
    if (!stored_.guard.confirmed && has_older_problem())
      return keep_data("a workload still has a Problem");
    wire::RequestT request;
    for (const Object& object : postponed->due) {
      wire::RequestT one =
          kit::delete_request(object.key(), std::nullopt,
                              {.uid = std::string(object.uid()), .revision = object.revision()});
      one.operations[0]->propagation = wire::Propagation::Background;
      request.operations.push_back(std::move(one.operations[0]));
    }
    status.message += "; it has pruned the data";
    Status sent = stored_.write(status, std::move(request));
    if (sent || is_passing(sent.error()) || is_outdated(sent.error())) return sent;
    return keep_data("the deletion was refused");
  }

  const RoundPorts& ports_;
  Findings& found_;
  StoredGuard stored_;
  RecentGauges gauges_{stored_.writer, ports_.figures, &found_.readable_calls};
  Succession later_;
};

}  // namespace

Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings) {
  auto object = inquiry::read_object(ports.cluster, guard);
  if (!object && object.error().code == Code::kNotFound) return 0;
  if (!object) return object.error();
  if (findings->uid != object->uid()) *findings = {.uid = std::string(object->uid())};
  const Guard stored = read_guard(*object);
  if (stored.status.recovery == Recovery::kChecking)
    return Round(ports, stored, findings).check_recovery();
  if (stored.status.has_ended()) return 0;
  return Round(ports, stored, findings).run();
}

}  // namespace kubus::controllers::guard
