#include "services/controllers/guards/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <ratio>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/requests/names.h"
#include "services/controllers/guards/postponed.h"
#include "services/controllers/guards/sparing.h"
#include "services/controllers/values.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/pod_template.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/undo/undo.h"

namespace kubus::controllers::guard {
namespace {

namespace json = boost::json;
using inquiry::UndoStep;
using verdict::can_restart;
using verdict::is_admission_kind;
using verdict::key_of_change;
using verdict::Outcome;
using verdict::restart_patch;

constexpr size_t kMaxListed = 200;    // objects in a list of the status
constexpr size_t kMaxRestarts = 500;  // they share one request
constexpr int kMaxRevertPlans = 10;   // even a status change outdates a plan
constexpr int64_t kMaxRefusedSeconds = 300;
constexpr int64_t kMaxRestartWaitSeconds = 30;  // for a webhook that fails the first restart
constexpr int64_t kLoginCheckSeconds = 5, kLookSeconds = 2;
constexpr std::string_view kRestartManager = "kubus-guard";
constexpr std::string_view kAwaitsConfirmation = "it waits for a confirmation";

// The patches of an undo require a uid, or restore more than the template.
bool is_restart(const wire::OperationT& operation) {
  constexpr std::string_view kStart = R"({"spec":{"template":{"metadata":{"annotations":)";
  return operation.verb == wire::Verb::Patch && operation.precondition_uid.empty() &&
         as_text(ByteView(operation.patch)).starts_with(kStart);
}

// Sends requests with the rights of a Guard's writer.
class WriterSource : public inquiry::Source {
 public:
  WriterSource(inquiry::Source& cluster, const ObjectKey& guard)
      : cluster_(cluster), source_(guards::source_of(guard)) {}
  Result<kit::Answer> call(wire::RequestT request) override {
    request.source = source_;
    // The undo's manager would give the field to those who apply, and their next apply would
    // remove it and restart the workload again.
    for (const auto& operation : request.operations) {
      if (is_restart(*operation)) operation->field_manager = kRestartManager;
    }
    return cluster_.call(std::move(request));
  }
  const schema::Registry& kinds() const override { return cluster_.kinds(); }
  int64_t now_ns() override { return cluster_.now_ns(); }

 private:
  inquiry::Source& cluster_;
  std::string source_;
};

// Reviewers judge a request as they were configured before it. So those that can refuse the revert
// are reverted in earlier requests: first policies, which can refuse the change of a webhook. Those
// that return come with the rest, because a webhook may need its server back.
int revert_stage(const UndoStep& step, bool patches_refuse) {
  bool early = step.action == UndoStep::Action::kDelete ||
               (step.action == UndoStep::Action::kPatch && patches_refuse);
  if (!early || !is_admission_kind(*step.key.kind)) return 2;
  return step.key.kind->builtin_resource().ends_with("webhookconfigurations") ? 1 : 0;
}

bool has_action(const UndoStep& step) {
  return step.action != UndoStep::Action::kNothing;
}

bool is_outdated(const Error& error) {
  return error.code == Code::kConflict || error.code == Code::kNotFound ||
         error.code == Code::kAlreadyExists;
}

bool is_passing(const Error& error) {
  return error.code == Code::kTimeout || error.code == Code::kUnavailable ||
         error.code == Code::kTooManyRequests;
}

class Round {
 public:
  Round(const RoundPorts& ports, const ObjectKey& key, Findings* findings)
      : ports_(ports), key_(key), found_(*findings), writer_(ports.cluster, key) {}

  Result<int64_t> run() {
    auto guard = inquiry::read_object(ports_.cluster, key_);
    if (!guard) return guard.error().code == Code::kNotFound ? Result<int64_t>(0) : guard.error();
    if (found_.uid != guard->uid()) found_ = {.uid = std::string(guard->uid())};
    revision_ = guard->revision();
    json::value whole = codec::to_value(guard->kind(), guard->bytes());
    stored_ = status_ = object_in(whole, "status");
    if (guards::has_ended(state())) return 0;
    if (guard->terminating()) return end(guards::kKept, "Deleted", "the Guard was deleted");
    if (!status_.contains("firstRevision")) {
      // A script confirms also if its manifests were applied already.
      if (!status_.contains("confirmTime") && now_seconds() < time_at("confirmBy"))
        return time_at("confirmBy");
      return end(guards::kKept, "NoChange", "the command changed nothing");
    }
    created_ = guard->meta().creation_timestamp().value_or(0);
    watch_seconds_ = number_in(object_in(whole, "spec"), "watchSeconds");
    // The undone revisions may have confirmed it, and what fails after a restore has other causes.
    auto system = inquiry::read_object(ports_.cluster, backups::system_namespace());
    if (!system && system.error().code != Code::kNotFound) return system.error();
    if (system && first_revision() <= backups::restored_revision(*system))
      return fail("Error", "the cluster was restored while it ran");
    canary_ = flag_in(object_in(whole, "spec"), "canary");
    // The cluster was off. Only a Guard that has been waiting for a rollout goes on after its hour.
    bool waits = now_seconds() < std::min(found_.looked_at + kMaxRefusedSeconds,
                                          created_ + 2 * guards::kMaxSeconds);
    if (now_seconds() > created_ + guards::kMaxSeconds + kMaxRefusedSeconds && !waits)
      return awaits_login() ? fail("Forbidden", "its writer didn't log in again within an hour")
                            : fail("Error", "it couldn't act within an hour");
    Result<int64_t> next = decide();
    if (next) return next;
    if (next.error().code == Code::kForbidden && has_phrase(next.error().message, logins::kResumes))
      return await_login();
    if (next.error().code == Code::kForbidden)
      return fail("Forbidden", "its writer has lost a right that a revert needs");
    if (next.error().code != Code::kExpired) return next;
    return fail("Error", "the history no longer has the changes");
  }

 private:
  std::string_view state() const { return text_in(status_, "state"); }
  int64_t time_at(const char* field) const {
    return parse_time_text(text_in(status_, field)).value_or(0);
  }
  int64_t now_seconds() { return writer_.now_ns() / std::nano::den; }
  Revision last_revision() const {
    return Revision(static_cast<uint64_t>(number_in(status_, "lastRevision")));
  }
  uint64_t first_revision() const {
    return static_cast<uint64_t>(number_in(status_, "firstRevision"));
  }

  // Nobody knows for how long no process has looked, so a new leader watches for the entire time
  // again.
  int64_t end_of_watch() const {
    int64_t until = time_at("watchUntil");
    if (until == 0 || ports_.leading_since <= created_) return until;
    return std::max(
        until, std::min(ports_.leading_since + watch_seconds_, created_ + guards::kMaxSeconds));
  }

  Result<int64_t> decide() {
    const int64_t now = now_seconds(), watch_until = end_of_watch(),
                  confirm_by = status_.contains("confirmTime") ? 0 : time_at("confirmBy");
    if (watch_until == 0 && confirm_by == 0) return keep("Confirmed", "the changes were confirmed");
    // For this read, the store checks all rights that the revert needs.
    if (auto allowed = inquiry::read_object(writer_, key_); !allowed) return allowed.error();
    if (Status s = awaits_login() ? report("it has resumed after a login") : Status(); !s)
      return s.error();
    if (Status s = found_.command.empty() ? investigate() : Status(); !s) return s.error();
    bool overdue = confirm_by != 0 && now >= confirm_by;
    if (Status s = state() == guards::kPending && !overdue ? begin() : Status(); !s)
      return s.error();
    auto later = found_.successors.find(ports_.cluster, ports_.guards, key_, status_,
                                        found_.command, found_.watched);
    if (!later) return later.error();
    found_.succession = *std::move(later);
    if (state() == guards::kReverting) return revert();
    if (overdue) {
      status_["reason"] = "NotConfirmed";
      forget_fault();
      found_.only.clear();
      return revert();
    }
    if (watch_until == 0) return confirm_by;
    return watch(watch_until, confirm_by);
  }

  // `confirm_by` 0: it awaits no confirmation.
  Result<int64_t> watch(int64_t until, int64_t confirm_by) {
    constexpr int64_t kResumedSeconds = 10;
    const int64_t now = found_.looked_at = now_seconds();
    const Succession& later = found_.succession;
    if (!later.running) found_.trial->resume(later.ended_at, later.reach);
    until = std::max(until, later.ended_at + kResumedSeconds);
    std::set<ObjectKey> held = held_deployments();
    auto verdict = look(now >= until, held);
    if (!verdict) return verdict.error();
    std::string name = verdict->subject ? string_in(entry(*verdict->subject, {}), "name") : "";
    std::string text = to_text(*verdict, name.empty() ? "a watched object" : name);
    auto is_taken = [&](const ObjectKey& key) { return later.reach.contains(key); };
    bool bad = verdict->outcome == Outcome::kBad, alone = !later.running && !later.stays;
    if (bad && (alone || (!verdict->workloads.empty() &&
                          std::ranges::none_of(verdict->workloads, is_taken)))) {
      if (Status s = record_fault(*verdict); !s) return s.error();
      status_["reason"] = "Problem";
      found_.why_it_reverts = text;
      if (!alone) found_.only = verdict->workloads;
      return revert();
    }
    if (bad && !verdict->of_other_pods && std::ranges::any_of(verdict->workloads, is_taken)) {
      found_.why_it_reverts = text;
      // The later Guard learns it from the status.
      if (Status s = status_.contains("problem") ? Status() : record_fault(*verdict); !s)
        return s.error();
    }
    if (alone) forget_fault();
    std::erase_if(held, [&](const ObjectKey& key) {
      if (is_taken(key) && !alone) return later.stays || later.running->empty();
      return canary_has_passed(found_.trial->facts(), key);
    });
    if (later.running) return go_on(takeover_message(*later.running), held, now + kLookSeconds);
    if (verdict->outcome == Outcome::kWaiting) {
      bool harms =
          verdict->subject && requests::is_route(verdict->subject->kind->builtin_resource());
      return go_on(
          now >= until || harms ? "it waits, because " + text : std::string(guards::kWatches), held,
          now < until ? std::min(until, now + kLookSeconds) : now + kLookSeconds);
    }
    if (confirm_by != 0)
      return go_on(kAwaitsConfirmation, {}, std::min(confirm_by, now + kLookSeconds));
    return conclude(*verdict, text);
  }

  Result<verdict::Verdict> look(bool time_is_over, const std::set<ObjectKey>& held) {
    RecentGauges gauges(ports_.cluster, ports_.figures);
    verdict::Look look{time_is_over, &gauges, held, ports_.leading_since,
                       follows_bad_release(ports_.guards, key_)};
    look.taken = found_.succession.taken;
    look.returned = !found_.succession.running && !found_.succession.stays;
    look.undecided = undecided(ports_.guards, key_, found_.watched);
    for (const json::value& rule : array_in(status_, "soundRules"))
      look.sound_rules.emplace(rule.as_string());
    auto out = found_.trial->look(ports_.cluster, look);
    if (!look.sound_rules.empty()) return out;
    for (const std::string& rule : sound_rules(found_.trial->facts(), key_.ns)) {
      if (array_in(status_, "soundRules").size() < kMaxListed)
        make_array(status_, "soundRules").emplace_back(rule);
    }
    return out;
  }

  // Ends the Guard without a revert.
  Result<int64_t> conclude(const verdict::Verdict& verdict, const std::string& text) {
    auto undone = is_undone(verdict);
    if (!undone) return undone.error();
    if (*undone)
      return end(guards::kFailed, "Superseded",
                 "somebody has taken the changes back, so nothing is proven");
    if (Status s = verdict.subject ? record_fault(verdict) : Status(); !s) return s.error();
    if (verdict.outcome == Outcome::kBad || !found_.why_it_reverts.empty()) {
      return end(
          guards::kFailed, "Superseded",
          fmt::format("{}. A later guarded change has built on this one, so it reverts nothing",
                      found_.why_it_reverts.empty() ? text : found_.why_it_reverts));
    }
    if (verdict.outcome != Outcome::kGood)
      return fail(verdict.outcome == Outcome::kOtherCause ? "OtherCause" : "Unproven",
                  text + ". Nothing shows that a revert would repair it");
    auto never_served = [&](const auto& one) {
      return found_.succession.reach.contains(one.first) &&
             (one.second.overtaken || !one.second.version.empty()) && !one.second.served;
    };
    if (found_.succession.stays &&
        std::ranges::any_of(found_.trial->facts().subjects, never_served))
      return end(guards::kFailed, "Superseded",
                 "a later guarded command has replaced its Pods before one worked, so nothing "
                 "is proven");
    if (!array_in(status_, "left").empty())
      return keep("NoProblem",
                  "the changes stay, but it couldn't restart, hold or watch all workloads");
    return keep("NoProblem", fmt::format("the changes stay{}: {}",
                                         found_.succession.stays
                                             ? ", as far as a later guarded command has left them"
                                             : "",
                                         text));
  }

  Result<bool> is_undone(const verdict::Verdict& verdict) {
    const auto& subjects = found_.trial->facts().subjects;
    if (verdict.subject && subjects.contains(*verdict.subject) &&
        subjects.at(*verdict.subject).undone)
      return true;
    for (const kit::EventView& change : found_.command) {
      auto later =
          inquiry::versions_of(ports_.cluster, key_of_change(change), {.after = last_revision()});
      if (!later) return later.error();
      auto undoes = [&](const kit::EventView& e) {
        return text_of(e->manager()) == patch::kUndoManager && paths_overlap(change, e) &&
               !guards::guard_behind(text_of(e->actor()), text_of(e->source()));
      };
      if (std::ranges::any_of(*later, undoes)) return true;
    }
    return false;
  }

  // Writes the status only if it has news.
  Result<int64_t> go_on(std::string_view message, const std::set<ObjectKey>& held, int64_t next) {
    if (status_.contains("held")) list_held(held);
    status_["message"] = message;
    if (Status s = stored_ == status_ ? Status() : send(ports_.cluster, status_request()); !s)
      return s.error();
    return next;
  }

  // ---- canaries ----

  // Returns the Deployments that the status holds, except those that somebody has given another
  // template since without a Guard: that may be a repair.
  std::set<ObjectKey> held_deployments() {
    std::set<ObjectKey> out;
    for (const json::value& one : array_in(status_, "held")) {
      std::string_view name = text_in(one, "name");
      ObjectKey key{&schema::builtin_kind("apps", "deployments"), key_.ns,
                    std::string(name.substr(name.find('/') + 1))};
      auto later = inquiry::versions_of(ports_.cluster, key, {.after = last_revision()});
      auto replaces = [&](const kit::EventView& e) {
        return guards::guard_behind(text_of(e->actor()), text_of(e->source())) != key_ &&
               std::ranges::any_of(strings_of(e->changed()), [](const std::string& path) {
                 return path.starts_with("spec.template");
               });
      };
      if (found_.watched.contains(key) && (!later || found_.succession.reach.contains(key) ||
                                           std::ranges::none_of(*later, replaces)))
        out.insert(key);
    }
    return out;
  }

  void list_held(const std::set<ObjectKey>& held) {
    status_["held"] = json::array();
    const Succession& later = found_.succession;
    for (const ObjectKey& key : held)
      list("held", entry(key, found_.watched.at(key).revision,
                         later.reach.contains(key) ? later.running.value_or("") : ""));
  }

  // ---- the end ----

  void forget_fault() {
    found_.why_it_reverts.clear();
    if (status_.contains("problem")) status_["problem"] = nullptr;
  }

  Status record_fault(const verdict::Verdict& verdict) {
    auto found = inquiry::read_object(ports_.cluster, diagnosis::problem_key(*verdict.subject));
    if (!found && found.error().code == Code::kNotFound)
      found = inquiry::read_object(ports_.cluster, *verdict.subject);
    if (!found && found.error().code != Code::kNotFound) return found.error();
    status_["problem"] =
        entry(*verdict.subject, found ? found->revision() : Revision(), verdict.reason);
    return {};
  }

  // An older Problem causes no revert, so while it lasts, nothing shows that the command works.
  bool has_older_problem() const {
    return found_.trial &&
           std::ranges::any_of(found_.trial->facts().subjects, [](const auto& entry) {
             return entry.second.before.finding && entry.second.now.finding;
           });
  }

  // Ends the Guard in one transaction with the deletions that the command has postponed.
  Result<int64_t> keep(const char* reason, const std::string& message) {
    auto command = found_.command.empty() ? command_of(ports_.cluster, status_) : found_.command;
    if (!command && command.error().code != Code::kExpired) return command.error();
    auto postponed = find_postponed(ports_.cluster, key_, command ? *command : inquiry::Events());
    if (!postponed) return postponed.error();
    auto keep_data = [&](std::string_view why) {
      return end(guards::kKept, reason,
                 fmt::format("{}; it didn't prune the data, because {}", message, why));
    };
    if (postponed->maybe_wanted)
      return keep_data("a workload uses it, or the objects have changed since");
    if (postponed->due.empty()) return end(guards::kKept, reason, message);
    if (!status_.contains("confirmTime") && has_older_problem())
      return keep_data("a workload still has a Problem");
    wire::RequestT request;
    request.atomic = true;
    for (const Object& object : postponed->due) {
      wire::RequestT one =
          kit::delete_request(object.key(), std::nullopt,
                              {.uid = std::string(object.uid()), .revision = object.revision()});
      one.operations[0]->propagation = wire::Propagation::Background;
      request.operations.push_back(std::move(one.operations[0]));
    }
    status_["reason"] = reason;
    set_state(guards::kKept, message + "; it has pruned the data");
    request.operations.push_back(std::move(status_request().operations[0]));
    Status sent = send(writer_, std::move(request));
    if (sent) return 0;
    if (is_passing(sent.error()) || is_outdated(sent.error())) return sent.error();
    return keep_data("the deletion was refused");
  }

  // ---- the status ----

  // Whether a reader of the Guard is also one of the object, under the usual roles.
  bool may_name(const ObjectKey& key) const {
    return key.ns == key_.ns && key.kind->owns_name() && !key.kind->confidential &&
           key.kind->group != "rbac.authorization.k8s.io";
  }

  json::object entry(const ObjectKey& key, Revision revision, std::string_view note = "") const {
    json::object out;
    if (may_name(key)) out["name"] = inquiry::typed_name(*key.kind, key.name);
    if (revision) out["revision"] = revision.value();
    if (!note.empty()) out["note"] = note;
    return out;
  }

  void list(const char* field, json::object item) {
    json::array& items = make_array(status_, field);
    if (items.size() < kMaxListed && std::ranges::count(items, json::value(item)) == 0)
      items.push_back(std::move(item));
  }

  void set_state(std::string_view state, std::string_view message) {
    status_["state"] = state;
    status_["message"] = message;
    if (state != guards::kWatching && status_.contains("held")) list_held({});
    if (guards::has_ended(state)) status_["endTime"] = time_text(now_seconds());
  }

  // The precondition makes each decision depend on the state that the round has read.
  wire::RequestT status_request() const {
    wire::RequestT request =
        kit::merge_patch_request(key_, json::serialize(json::object{{"status", status_}}),
                                 {.subresource = "status",
                                  .uid = found_.uid,
                                  .revision = revision_,
                                  .return_object = false});
    // During an upgrade the store may lack a field, which must not prevent a revert.
    request.operations[0]->field_validation = wire::FieldValidation::Ignore;
    return request;
  }

  // Sends a request whose last operation writes the status.
  Status send(inquiry::Source& source, wire::RequestT request) {
    size_t last = request.operations.size() - 1;
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    revision_ = Revision(answer->outcome(last).revision());
    stored_ = status_;
    return {};
  }

  Result<int64_t> end(std::string_view state, const char* reason, std::string_view message) {
    status_["reason"] = reason;
    set_state(state, message);
    if (Status s = send(ports_.cluster, status_request()); !s) return s.error();
    return 0;
  }

  Status report(std::string_view message) {
    status_["message"] = message;
    return send(ports_.cluster, status_request());
  }

  bool awaits_login() const { return text_in(status_, "message") == guards::kAwaitsLogin; }

  Result<int64_t> await_login() {
    if (status_.contains("held")) list_held({});
    if (Status s = awaits_login() ? Status() : report(guards::kAwaitsLogin); !s) return s.error();
    return now_seconds() + kLoginCheckSeconds;
  }

  Result<int64_t> fail(const char* reason, std::string_view why) {
    return end(guards::kFailed, reason,
               fmt::format("{}, so {} stay", why,
                           state() == guards::kReverting ? "some or all changes" : "the changes"));
  }

  // ---- watching ----

  Status investigate() {
    auto command = command_of(writer_, status_);
    if (!command) return command.error();
    auto watched = verdict::find_watched(writer_, *command, &found_.unlisted);
    if (!watched) return watched.error();
    for (const auto& [key, one] : *watched) {
      found_.problems.insert(diagnosis::problem_key(key));
      found_.namespaces.insert(key.ns);
    }
    found_.trial.emplace(*command, *watched);
    found_.watched = *std::move(watched);
    found_.command = *std::move(command);
    return {};
  }

  // Restarts the workloads, in the transaction that ends the state Pending.
  Status begin() {
    bool watches = status_.contains("watchUntil");
    std::vector<ObjectKey> restarts;
    for (const auto& [key, watched] : found_.watched) {
      if (!watches || key.kind->confidential) continue;
      list("watched", entry(key, watched.revision));
      // Each run of a Job reads the configuration.
      if (watched.configuration.empty() || watched.gets_new_pods || key.kind->group == "batch")
        continue;
      restarts.push_back(key);
    }
    for (const std::string& resource : watches ? found_.unlisted : std::set<std::string>())
      list("left",
           {{"note", fmt::format("its writer may not list {}, so they aren't watched", resource)}});
    if (Status s = drop_impossible(&restarts); !s) return s;
    for (const ObjectKey& key : restarts)
      list("restarted", entry(key, found_.watched.at(key).revision));
    for (const auto& [key, watched] : found_.watched) {
      bool renewed = (watched.gets_new_pods || std::ranges::count(restarts, key) > 0) &&
                     !is_created_by_command(key);
      if (!canary_ || !renewed || key.kind->builtin_resource() != "deployments") continue;
      auto deployment = inquiry::read_object(ports_.cluster, key);
      if (key.ns == key_.ns && deployment &&
          deployment->field("spec.strategy.type") != "Recreate") {
        list("held", entry(key, watched.revision));
      } else {
        list("left", entry(key, watched.revision,
                           "no canary is held with Recreate, or in another namespace"));
      }
    }
    set_state(guards::kWatching, watches ? guards::kWatches : kAwaitsConfirmation);
    wire::RequestT request = restart_request(restarts);
    request.operations.push_back(std::move(status_request().operations[0]));
    return send(restarts.empty() ? ports_.cluster : writer_, std::move(request));
  }

  wire::RequestT restart_request(const std::vector<ObjectKey>& workloads) {
    wire::RequestT all;
    all.atomic = true;
    for (const ObjectKey& key : workloads) {
      wire::RequestT one = kit::merge_patch_request(
          key, json::serialize(restart_patch(writer_.now_ns())),
          {.field_manager = std::string(kRestartManager), .return_object = false});
      auto change = std::ranges::find(found_.command, *found_.watched.at(key).configuration.begin(),
                                      key_of_change);
      one.operations[0]->cause = kit::written({.revisions = {change->revision()}});
      all.operations.push_back(std::move(one.operations[0]));
    }
    return all;
  }

  // Moves the workloads that can't be restarted to the list `left`.
  Status drop_impossible(std::vector<ObjectKey>* restarts) {
    auto leave = [&](size_t index, const char* why) {
      auto at = restarts->begin() + static_cast<ptrdiff_t>(index);
      if (why != nullptr) list("left", entry(*at, found_.watched.at(*at).revision, why));
      restarts->erase(at);
    };
    for (size_t i = restarts->size(); i-- > 0;) {
      if (!can_restart(*(*restarts)[i].kind) || i >= kMaxRestarts)
        leave(i, "it can't be restarted with the configuration");
    }
    while (!restarts->empty()) {
      wire::RequestT trial = restart_request(*restarts);
      trial.dry_run = true;
      std::optional<size_t> refused;
      auto tried = inquiry::send_in_order(writer_, std::move(trial), &refused);
      if (tried) break;
      Code code = tried.error().code;
      // A webhook that fails may recover, and would delay each of the restarts.
      bool waits = state() != guards::kPending || now_seconds() < created_ + kMaxRestartWaitSeconds;
      if (!refused || is_passing(tried.error()) || (code == Code::kInternal && waits))
        return tried.error();
      leave(*refused, code == Code::kNotFound ? nullptr : "its restart was refused");
      while (code == Code::kInternal && !restarts->empty()) leave(0, "its restart was refused");
    }
    return {};
  }

  // ---- reverting ----

  std::string why_it_reverts() const {
    if (!found_.why_it_reverts.empty()) return found_.why_it_reverts;
    const json::object& problem = object_in(status_, "problem");
    if (problem.empty()) return "they weren't confirmed in time";
    std::string_view name = text_in(problem, "name");
    return fmt::format("{} got the Problem {}", name.empty() ? "a watched object" : name,
                       text_in(problem, "note"));
  }

  Result<int64_t> revert() {
    Status done;
    json::object decided = status_;
    for (int plans = 0; plans < kMaxRevertPlans; ++plans) {
      Revision read = revision_;
      done = revert_once();
      if (done) return 0;
      status_ = decided;
      // A new round reads what has changed the Guard, or what a request without an answer did.
      if (is_passing(done.error()) || revision_ != read) return done.error();
      if (!is_outdated(done.error())) break;
      auto guard = inquiry::read_object(ports_.cluster, key_);
      if (!guard || guard->revision() != read) return done.error();
    }
    if (done.error().code == Code::kForbidden || done.error().code == Code::kExpired)
      return done.error();
    // The store's message can name what readers of the Guard may not see.
    std::string hint = fmt::format("`kubus undo {} --dry-run` shows why", first_revision());
    if (!found_.refused_since) found_.refused_since = now_seconds();
    if (now_seconds() - *found_.refused_since >= kMaxRefusedSeconds)
      return end(guards::kFailed, "Error", "the revert has failed; " + hint);
    set_state(guards::kReverting, "the revert is refused, and is tried again; " + hint);
    if (Status s = send(ports_.cluster, status_request()); !s) return s.error();
    return done.error();
  }

  Status review(std::vector<UndoStep>* steps) {
    auto dependents = ports_.dependents();
    if (!dependents) return dependents.error();
    return spare(
        {writer_, ports_.cluster, key_, found_.command, found_.watched, *std::move(dependents),
         found_.succession, found_.only, text_in(status_, "reason") == "NotConfirmed"},
        steps);
  }

  // Returns whether the revert is refused while the reviewers that the command has edited stay.
  bool edited_reviewers_refuse(inquiry::UndoPlan plan) {
    auto edits = [](const UndoStep& step) {
      return revert_stage(step, true) < revert_stage(step, false);
    };
    if (std::ranges::none_of(plan.steps, edits)) return false;
    auto actions = std::ranges::count_if(plan.steps, has_action);
    return !inquiry::dry_run_undo(writer_, &plan) ||
           std::ranges::count_if(plan.steps, has_action) < actions;
  }

  Status revert_once() {
    auto plan =
        inquiry::plan_undo_of(writer_, found_.command, std::bind_front(&Round::review, this));
    if (!plan) return plan.error();
    bool patches_refuse = edited_reviewers_refuse(*plan);
    std::vector<UndoStep> steps = std::exchange(plan->steps, {});
    // In a revert of several requests, reviewers return with the last one.
    std::ranges::stable_partition(
        steps, [](const UndoStep& step) { return !is_admission_kind(*step.key.kind); });
    std::vector<ObjectKey> restarts = restarts_after(steps);
    int last = restarts.empty() ? 0 : 2;
    for (const UndoStep& step : steps) {
      if (has_action(step)) last = std::max(last, revert_stage(step, patches_refuse));
    }
    leaves_ = false;
    list_lost(steps);
    auto stuck = stuck_pods(steps);
    bool wrote = state() == guards::kReverting && std::ranges::any_of(steps, is_done_already);
    for (int stage = 0; stage <= last; ++stage) {
      plan->steps.clear();
      std::ranges::copy_if(steps, std::back_inserter(plan->steps), [&](const UndoStep& step) {
        return revert_stage(step, patches_refuse) == stage;
      });
      if (Status s = stage == 2 ? add_restarts(&restarts, &plan->steps) : Status(); !s) return s;
      inquiry::UndoCompanion status;
      status.operation = [&](bool ends) {
        set_revert_state(plan->steps, ends && stage == last, true);
        return std::move(status_request().operations[0]);
      };
      status.written = [&](Revision revision) {
        wrote = true;
        revision_ = revision;
      };
      if (Status s = inquiry::execute_undo_once(writer_, &*plan, status); !s) return s;
    }
    for (const auto& [key, pod] : stuck)
      (void)writer_.call(kit::delete_request(key, std::nullopt, {.uid = pod}));
    // This changes nothing, unless there was no step or the store has refused or ignored one.
    set_revert_state(plan->steps, true, wrote);
    return send(ports_.cluster, status_request());
  }

  // Some workloads keep a Pod that isn't ready, even if their template has returned. So these are
  // deleted, if the writer may. Returns their uids.
  std::map<ObjectKey, std::string> stuck_pods(const std::vector<UndoStep>& steps) {
    std::map<ObjectKey, std::string> out;
    diagnosis::SourceView view(ports_.cluster, Revision(), {.now = now_seconds()});
    for (const auto& entry : found_.watched) {
      auto returns = [&](const UndoStep& step) {
        return step.action == UndoStep::Action::kPatch &&
               (step.key == entry.first || entry.second.configuration.contains(step.key));
      };
      if (!can_restart(*entry.first.kind) || std::ranges::none_of(steps, returns)) continue;
      Object workload = view.find(entry.first).value_or(Object());
      if (!workload || !diagnosis::keeps_failing_pods(workload)) continue;
      for (const verdict::PodFacts& pod : verdict::standing_of(view, workload).pods) {
        if (pod.phase != verdict::PodFacts::Phase::kWorking && pod.created >= created_)
          out[{&schema::builtin_kind("", "pods"), entry.first.ns, pod.name}] = pod.uid;
      }
    }
    return out;
  }

  static bool is_done_already(const UndoStep& step) { return !has_action(step) && !step.lost; }

  // Containers that have started since the command have read its configuration. If an interrupted
  // revert or an undo has restored that already, they still have it.
  std::vector<ObjectKey> restarts_after(const std::vector<UndoStep>& steps) const {
    std::set<ObjectKey> reverted;
    for (const UndoStep& step : steps) {
      if (!step.lost) reverted.insert(step.key);
    }
    std::vector<ObjectKey> out;
    for (const auto& [key, watched] : found_.watched) {
      auto is_reverted = [&](const ObjectKey& read) { return reverted.contains(read); };
      if (can_restart(*key.kind) && std::ranges::any_of(watched.configuration, is_reverted) &&
          !(is_reverted(key) && is_created_by_command(key)))
        out.push_back(key);
    }
    return out;
  }

  // A refused step would keep the undo from deleting anything, so a dry run removes those first.
  Status add_restarts(std::vector<ObjectKey>* restarts, std::vector<UndoStep>* steps) {
    if (Status s = drop_impossible(restarts); !s) return s;
    for (const ObjectKey& key : *restarts) {
      UndoStep& step = steps->emplace_back();
      step.action = UndoStep::Action::kPatch;
      step.key = key;
      step.body = restart_patch(writer_.now_ns());
      const std::string& rejected = found_.trial->facts().subjects.at(key).version;
      if (key.kind->builtin_resource() == "deployments" && !rejected.empty())
        make_object(make_object(step.body.as_object(), "metadata"),
                    "annotations")[guards::kRejectedAnnotation] = rejected;
    }
    return {};
  }

  bool is_created_by_command(const ObjectKey& key) const {
    auto change = std::ranges::find(found_.command, key, key_of_change);
    return change != found_.command.end() && (*change)->type() == wire::EventType::Added;
  }

  void list_lost(const std::vector<UndoStep>& steps) {
    for (const UndoStep& step : steps) {
      if (!step.lost) continue;
      leaves_ = true;
      auto change = std::ranges::find(found_.command, step.key, key_of_change);
      std::string note = step.note;
      if (!may_name(step.key) && !is_sparing_note(note))
        note = fmt::format("`kubus undo {} --dry-run` shows why", first_revision());
      list("left",
           entry(step.key, change != found_.command.end() ? change->revision() : step.revision,
                 note));
    }
  }

  void set_revert_state(const std::vector<UndoStep>& steps, bool complete, bool wrote) {
    list_lost(steps);
    if (!complete) {
      set_state(guards::kReverting, "it is reverting the changes, because " + why_it_reverts());
    } else if (!wrote && leaves_) {
      set_state(guards::kFailed, "no change can be reverted, so all stay; " + why_it_reverts());
    } else {
      std::string ended = string_in(status_, "endTime");
      set_state(guards::kReverted,
                fmt::format("{}, because {}",
                            leaves_ ? guards::kRevertedInPart : "it reverted the changes",
                            why_it_reverts()));
      if (!ended.empty()) status_["endTime"] = ended;
    }
  }

  const RoundPorts& ports_;
  const ObjectKey& key_;
  Findings& found_;
  WriterSource writer_;
  json::object status_;  // as it is written next
  json::object stored_;  // the status as the store has it
  Revision revision_;    // of the Guard
  bool leaves_ = false;  // the revert has a lost step
  bool canary_ = false;

  int64_t created_ = 0, watch_seconds_ = 0;
};

}  // namespace

Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings) {
  return Round(ports, guard, findings).run();
}

}  // namespace kubus::controllers::guard
