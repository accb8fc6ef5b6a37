#include "services/controllers/guards/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <numeric>
#include <ratio>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/sparing.h"
#include "services/controllers/values.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"
#include "services/history/undo/undo.h"

namespace kubus::controllers::guard {
namespace {

namespace json = boost::json;
using inquiry::UndoStep;

constexpr size_t kMaxListed = 200;    // objects in a list of the status
constexpr size_t kMaxRestarts = 500;  // they share one request
constexpr int kMaxRevertPlans = 10;   // even a status change outdates a plan
constexpr int64_t kMaxRefusedSeconds = 300;
constexpr std::string_view kRestartManager = "kubus-guard";

// Sends requests with the rights of a Guard's writer.
class WriterSource : public inquiry::Source {
 public:
  WriterSource(inquiry::Source& cluster, const ObjectKey& guard)
      : cluster_(cluster), source_(guards::source_of(guard)) {}
  Result<kit::Answer> call(wire::RequestT request) override {
    request.source = source_;
    return cluster_.call(std::move(request));
  }
  const schema::Registry& kinds() const override { return cluster_.kinds(); }
  int64_t now_ns() override { return cluster_.now_ns(); }

 private:
  inquiry::Source& cluster_;
  std::string source_;
};

// Reviewers judge a request as they were configured before it. So the command's own ones are
// reverted in earlier requests: first policies, which can refuse the change of a webhook.
int revert_stage(const UndoStep& step) {
  if (!is_admission_kind(*step.key.kind)) return 2;
  return step.key.kind->builtin_resource().ends_with("webhookconfigurations") ? 1 : 0;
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
    status_ = object_in(whole, "status");
    if (guards::has_ended(state())) return 0;
    if (guard->terminating()) return end(guards::kKept, "Deleted", "the Guard was deleted");
    if (!status_.contains("firstRevision"))
      return end(guards::kKept, "NoChange", "the command changed nothing");
    Result<int64_t> next = decide();
    if (next) return next;
    if (next.error().code == Code::kForbidden) {
      return end(guards::kFailed, "Forbidden",
                 "its writer has lost a right that a revert needs, so the changes stay");
    }
    if (next.error().code != Code::kExpired) return next;
    return end(guards::kFailed, "Error", "the history no longer has the changes, so they stay");
  }

 private:
  std::string_view state() const { return text_in(status_, "state"); }
  int64_t time_at(const char* field) const {
    return parse_time_text(text_in(status_, field)).value_or(0);
  }
  int64_t now_seconds() { return writer_.now_ns() / std::nano::den; }
  uint64_t first_revision() const {
    return static_cast<uint64_t>(number_in(status_, "firstRevision"));
  }

  Result<int64_t> decide() {
    // Problems are read after the clock, so none of the watched time is missed.
    const int64_t now = now_seconds(), watch_until = time_at("watchUntil"),
                  confirm_by = status_.contains("confirmTime") ? 0 : time_at("confirmBy");
    if (watch_until == 0 && confirm_by == 0)
      return end(guards::kKept, "Confirmed", "the changes were confirmed");
    // For this read, the store checks all rights that the revert needs.
    if (auto allowed = inquiry::read_object(writer_, key_); !allowed) return allowed.error();
    if (Status s = found_.command.empty() ? investigate() : Status(); !s) return s.error();
    if (Status s = state() == guards::kPending ? begin() : Status(); !s) return s.error();
    if (state() == guards::kReverting) return revert();
    auto problem = watch_until != 0 ? find_problem(watch_until) : false;
    if (!problem) return problem.error();
    if (*problem || (confirm_by != 0 && now >= confirm_by)) {
      status_["reason"] = *problem ? "Problem" : "NotConfirmed";
      return revert();
    }
    if (now < watch_until) return confirm_by != 0 ? std::min(confirm_by, watch_until) : watch_until;
    if (confirm_by != 0) return confirm_by;
    return end(guards::kKept, "NoProblem", "no new Problem appeared, so the changes stay");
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
    if (guards::has_ended(state)) status_["endTime"] = time_text(now_seconds());
  }

  // The precondition makes each decision depend on the state that the round has read.
  wire::RequestT status_request() const {
    return kit::merge_patch_request(key_, json::serialize(json::object{{"status", status_}}),
                                    {.subresource = "status",
                                     .uid = found_.uid,
                                     .revision = revision_,
                                     .return_object = false});
  }

  // Sends a request whose last operation writes the status.
  Status send(inquiry::Source& source, wire::RequestT request) {
    size_t last = request.operations.size() - 1;
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    revision_ = Revision(answer->outcome(last).revision());
    return {};
  }

  Result<int64_t> end(std::string_view state, const char* reason, std::string_view message) {
    status_["reason"] = reason;
    set_state(state, message);
    if (Status s = send(ports_.cluster, status_request()); !s) return s.error();
    return 0;
  }

  // ---- watching ----

  Status investigate() {
    std::vector<uint64_t> revisions(static_cast<uint64_t>(number_in(status_, "lastRevision")) -
                                    first_revision() + 1);
    std::iota(revisions.begin(), revisions.end(), first_revision());
    auto command = inquiry::events_with_objects(writer_, revisions);
    if (!command) return command.error();
    std::erase_if(*command, [](const kit::EventView& e) { return text_of(e->actor()) == "store"; });
    if (command->empty()) return Error(Code::kExpired, "the changes were compacted");
    if (std::ranges::count(*command, nullptr, &kit::EventView::kind) > 0)
      return Error(Code::kUnavailable, "a kind of the changes isn't known yet");
    auto watched = find_watched(writer_, *command);
    if (!watched) return watched.error();
    found_.checked = Revision(revisions.back());
    for (const char* resource : {"problems", "clusterproblems"}) {
      auto open = inquiry::read_objects(ports_.cluster,
                                        {&schema::builtin_kind("kubus.io", resource), "", {}}, "",
                                        "", found_.checked);
      if (!open) return open.error();
      for (const Object& problem : *open)
        found_.former_reasons[problem.key()] = problem.field("spec.reason").value_or("");
    }
    for (const auto& [key, one] : *watched) found_.subjects[diagnosis::problem_key(key)] = key;
    found_.watched = *std::move(watched);
    found_.command = *std::move(command);
    return {};
  }

  // Restarts the workloads, in the transaction that ends the state Pending.
  Status begin() {
    wire::RequestT request;
    request.atomic = true;
    for (const auto& [key, watched] : found_.watched) {
      if (!status_.contains("watchUntil") || key.kind->confidential) continue;
      bool troubled = found_.former_reasons.contains(diagnosis::problem_key(key));
      list("watched", entry(key, watched.revision,
                            troubled ? "it had a Problem before, which causes no revert" : ""));
      if (watched.configuration.empty() || watched.gets_new_pods) continue;
      if (Status s = add_restart(key, watched, &request); !s) return s;
    }
    set_state(guards::kWatching, status_.contains("watchUntil") ? "it watches for new Problems"
                                                                : "it waits for a confirmation");
    if (request.operations.empty()) return send(ports_.cluster, status_request());
    request.operations.push_back(std::move(status_request().operations[0]));
    return send(writer_, std::move(request));
  }

  Status add_restart(const ObjectKey& key, const Watched& watched, wire::RequestT* all) {
    if (key.kind->group == "batch") return {};  // each run reads the configuration
    if (!can_restart(*key.kind) || all->operations.size() == kMaxRestarts) {
      list("left", entry(key, watched.revision, "it can't be restarted with the configuration"));
      return {};
    }
    auto restart = [&] {
      wire::RequestT one = kit::merge_patch_request(
          key, json::serialize(restart_patch(writer_.now_ns())),
          {.field_manager = std::string(kRestartManager), .return_object = false});
      auto change =
          std::ranges::find(found_.command, *watched.configuration.begin(), key_of_change);
      one.operations[0]->cause = kit::written({.revisions = {change->revision()}});
      return one;
    };
    wire::RequestT trial = restart();
    trial.dry_run = true;
    auto tried = writer_.call(std::move(trial));
    if (!tried && is_passing(tried.error())) return tried.error();
    if (tried) all->operations.push_back(std::move(restart().operations[0]));
    list(tried ? "restarted" : "left",
         entry(key, watched.revision, tried ? "" : "its restart was refused"));
    return {};
  }

  // Reads the history and not the present Problems, because one can have ended since.
  Result<bool> find_problem(int64_t until) {
    auto range = inquiry::history_range(ports_.cluster);
    if (!range) return range.error();
    std::vector<uint64_t> opened;
    auto take = [&](const kit::EventView& e) {
      if (e->type() == wire::EventType::Added && e->time() / std::nano::den < until &&
          found_.subjects.contains(key_of_change(e)))
        opened.push_back(e.revision().value());
      return Status();
    };
    for (const char* resource : {"problems", "clusterproblems"}) {
      Status s = inquiry::each_event(ports_.cluster, {"kubus.io", resource, "", "", ""},
                                     {found_.checked, range->newest}, take);
      if (!s) return s.error();
    }
    std::ranges::sort(opened);
    auto events = inquiry::events_with_objects(ports_.cluster, opened);
    if (!events) return events.error();
    for (const kit::EventView& e : *events) {
      std::string reason = e.object() ? e.object()->field("spec.reason").value_or("") : "";
      if (!is_new_problem(key_of_change(e), reason)) continue;
      status_["problem"] = entry(found_.subjects.at(key_of_change(e)), e.revision(), reason);
      return true;
    }
    found_.checked = std::max(found_.checked, range->newest);
    return false;
  }

  // A Problem can close while the Pods are replaced, and then open again.
  bool is_new_problem(const ObjectKey& problem, const std::string& reason) const {
    if (auto former = found_.former_reasons.find(problem); former != found_.former_reasons.end()) {
      if (former->second == reason ||
          (diagnosis::is_restart_reason(former->second) && diagnosis::is_restart_reason(reason)))
        return false;
    }
    const Watched& watched = found_.watched.at(found_.subjects.at(problem));
    return watched.any_reason ||
           std::ranges::count(watched.reasons, reason, diagnosis::name_of) > 0;
  }

  // ---- reverting ----

  std::string why_it_reverts() const {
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

  Status revert_once() {
    auto dependents = ports_.dependents();
    if (!dependents) return dependents.error();
    SparingInput input{writer_,        ports_.cluster, key_,
                       found_.command, found_.watched, *std::move(dependents)};
    auto plan =
        inquiry::plan_undo_of(writer_, found_.command, std::bind_front(spare, std::cref(input)));
    if (!plan) return plan.error();
    std::vector<UndoStep> steps = std::exchange(plan->steps, {});
    add_restarts(&steps);
    int last = 0;
    for (const UndoStep& step : steps) {
      if (step.action != UndoStep::Action::kNothing) last = std::max(last, revert_stage(step));
    }
    leaves_ = false;
    list_lost(steps);
    bool wrote = state() == guards::kReverting;
    for (int stage = 0; stage <= last; ++stage) {
      plan->steps.clear();
      std::ranges::copy_if(steps, std::back_inserter(plan->steps),
                           [&](const UndoStep& step) { return revert_stage(step) == stage; });
      inquiry::UndoCompanion status{.operation =
                                        [&](bool ends) {
                                          set_revert_state(plan->steps, ends && stage == last,
                                                           true);
                                          return std::move(status_request().operations[0]);
                                        },
                                    .written =
                                        [&](Revision revision) {
                                          wrote = true;
                                          revision_ = revision;
                                        }};
      if (Status s = inquiry::execute_undo_once(writer_, &*plan, status); !s) return s;
    }
    // This changes nothing, unless there was no step or the store has refused or ignored one.
    set_revert_state(plan->steps, true, wrote);
    return send(ports_.cluster, status_request());
  }

  // Containers that have started since the command have read its configuration.
  void add_restarts(std::vector<UndoStep>* steps) {
    std::set<ObjectKey> reverted, replaced;
    for (const UndoStep& step : *steps) {
      // An interrupted revert has restored some objects already.
      if (!step.lost &&
          (step.action != UndoStep::Action::kNothing || state() == guards::kReverting))
        reverted.insert(step.key);
      if (!step.lost && step.action != UndoStep::Action::kPatch) replaced.insert(step.key);
    }
    for (const auto& [key, watched] : found_.watched) {
      auto is_reverted = [&](const ObjectKey& read) { return reverted.contains(read); };
      if (!can_restart(*key.kind) || std::ranges::none_of(watched.configuration, is_reverted))
        continue;
      if (replaced.contains(key) && is_created_by_command(key)) continue;
      auto now = inquiry::read_object(writer_, key);
      if (!now && now.error().code == Code::kNotFound) continue;
      UndoStep& step = steps->emplace_back();
      step.action = UndoStep::Action::kPatch;
      step.key = key;
      step.body = restart_patch(writer_.now_ns());
    }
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
      set_state(guards::kFailed,
                "it could revert none of the changes, although " + why_it_reverts());
    } else {
      std::string ended = string_in(status_, "endTime");
      set_state(guards::kReverted, fmt::format("it reverted the changes{}, because {}",
                                               leaves_ ? " in part" : "", why_it_reverts()));
      if (!ended.empty()) status_["endTime"] = ended;
    }
  }

  const RoundPorts& ports_;
  const ObjectKey& key_;
  Findings& found_;
  WriterSource writer_;
  json::object status_;  // as it is written next
  Revision revision_;    // of the Guard
  bool leaves_ = false;  // the revert has a lost step
};

}  // namespace

Result<int64_t> run_round(const RoundPorts& ports, const ObjectKey& guard, Findings* findings) {
  return Round(ports, guard, findings).run();
}

}  // namespace kubus::controllers::guard
