#include "cli/compose/starting.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <cstdio>

#include "cli/compose/admission.h"
#include "cli/compose/carrying.h"
#include "cli/compose/containers.h"
#include "cli/compose/pulling.h"
#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "cli/compose/snapshots.h"
#include "cli/compose/stopping.h"
#include "cli/compose/summary.h"
#include "cli/objects/baselines.h"
#include "cli/objects/command_group.h"
#include "cli/objects/dependent_steps.h"
#include "cli/objects/resources.h"
#include "cli/streams/pod_streams.h"
#include "cli/volumes/snapshotting.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/container_options.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/undo/undo.h"

namespace kubus::cli::compose {
namespace {

using ReleaseSteps = std::vector<ReleaseStep>;

bool runs_once(const ReleaseStep& step) {
  return step.workload != nullptr && (step.replaces || step.workload->object.at("kind") == "Job");
}

bool needs_new_pods(const ReleaseStep& step) {
  return step.renews_pods || (step.workload->object.at("kind") == "Deployment" &&
                              value_at(fields_in(step.apply.before), "/status/replicas").is_null());
}

std::string service_of(const ReleaseStep& step) {
  return string_in(value_at(step.apply.manifest.value, "/metadata/labels"), kServiceLabel);
}

struct Phases {
  ReleaseSteps before, transaction, after;
};

// Returns "FILE:LINE: " for an object of a service; otherwise "".
std::string line_of(const ReleaseSteps& steps, const ReleaseStep& step) {
  const bool is_ingress = step.apply.manifest.key.kind->builtin_resource() == "ingresses";
  for (const ReleaseStep& one : steps) {
    if (one.workload == nullptr || one.workload->service != service_of(step)) continue;
    const auto place = one.workload->places.find(is_ingress ? kDomainField : "");
    if (place != one.workload->places.end()) return place->second + ": ";
  }
  return "";
}

class Starter {
 public:
  Starter(const Invocation& call, Session& session, const Place& place,
          const Translation& translation, const StartOptions& options, const Deadline& deadline)
      : call_(call),
        session_(session),
        place_(place),
        translation_(translation),
        options_(options),
        deadline_(deadline) {}

  // `one_off`: the model of the Pod that `run` starts afterwards, if any.
  Status run(const ReleaseSteps& steps, const ReleaseStep* one_off = nullptr) {
    if (Status s = try_out(steps); !s) return s;
    if (Status s = take_snapshots(steps, one_off); !s) return s;
    Status sent = send(steps);
    if (has_snapshots_ && (!sent || call_.exit_code != 0)) name_way_back(&sent);
    return sent;
  }

 private:
  Status take_snapshots(ReleaseSteps steps, const ReleaseStep* one_off) {
    if (one_off != nullptr) steps.push_back(*one_off);
    std::vector<ApplyStep> writes;
    for (const ReleaseStep& step : steps) {
      writes.push_back(step.apply);
      if (step.renews_pods) writes.back().before = {};  // it counts as a change in any case
    }
    const auto timeout = timeout_of(call_);
    if (!timeout) return timeout.error();
    const std::chrono::seconds guarded(options_.guard.watch + options_.guard.confirm);
    const auto taken = take_release_snapshots(session_, call_, writes,
                                              timeout->value_or(std::chrono::days(1)) + guarded);
    if (!taken) return taken.error();
    has_snapshots_ = *taken;
    return {};
  }

  // With its revision: after another try, `last` would lead to the files that this one has left.
  void name_way_back(Status* result) {
    const auto last = last_change_by_person_in(session_, place_.ns);
    if (!last) return;
    const auto changes = trace(session_, {*last}, {});
    if (!changes || changes->empty() ||
        text_of(changes->front()->request_id()).find(group_of_command(session_)) ==
            std::string::npos)
      return;
    const auto hint = fmt::format("To revert the files too: kubus undo {} --with-data", *last);
    if (*result) return fmt::print(stderr, "{}\n", hint);
    result->error().message += "\n  " + hint;
  }

  Status send(ReleaseSteps steps) {
    if (Status s = prepare_carrying(steps); !s) return s;
    // Like pushed images, these change nothing that runs.
    for (const ReleaseStep& step : steps) {
      if (!step.outlasts_undo) continue;
      auto sent =
          call_aside(session_, apply_request(place_, step.apply.manifest.value.as_object()));
      if (!sent) return sent.error();
      if (step.apply.manifest.key.kind->builtin_name() == "PersistentVolumeClaim")
        print(step.apply, "created");
    }
    std::erase_if(steps, [](const ReleaseStep& step) { return step.outlasts_undo; });
    if (Status s = options_.atomic ? send_atomically(steps) : send_each(steps); !s) return s;
    // A verdict includes the rollouts, and a confirmation must not wait for them.
    if (options_.guard) return {};
    for (const Workload& workload : translation_.workloads) {
      if (!options_.wait) break;
      if (Status s =
              await_service(session_, place_, workload, Dependency::Condition::kHealthy, deadline_);
          !s)
        return s;
    }
    return {};
  }

  Status try_out(const ReleaseSteps& steps) {
    for (const ReleaseStep& step : steps) {
      if (step.workload == nullptr || !needs_new_pods(step)) continue;
      if (Status s = check_admission(session_, place_, *step.workload); !s) return s;
    }
    std::vector<ApplyStep> trials = trial_steps(steps);
    auto outcomes = dry_run_steps(session_, trials, true);
    for (size_t i = 0; i < steps.size(); ++i) {
      const ObjectKey& key = steps[i].apply.manifest.key;
      if (!outcomes[i])
        return Error(outcomes[i].error().code, line_of(steps, steps[i]) + key.name + ": " +
                                                   outcomes[i].error().message +
                                                   "; nothing was changed");
      results_[key] = outcomes[i]->object;
    }
    return {};
  }

  Status prepare_carrying(const ReleaseSteps& steps) {
    auto carrying = plan_carrying(session_, place_, steps, /*may_pull=*/true);
    if (!carrying) return carrying.error();
    if (options_.atomic && !carrying->pods.empty())
      return Error(
          Code::kBadRequest,
          fmt::format("files must move into the claim {}, which a transaction can't revert; "
                      "make this change without --atomic and --guard. Nothing was changed",
                      carrying->nodes.begin()->first));
    for (const auto& [pod, volumes] : carrying->pods) {
      auto sent = call_aside(
          session_,
          annotate_request(pod, {{agents::kKeepContainerFiles, "true"},
                                 {agents::kCarryVolumes, boost::json::serialize(volumes)}}));
      if (!sent) return sent.error();
    }
    // These claims get the only copy, so no undo may delete them.
    for (const ReleaseStep& step : steps) {
      const ObjectKey& key = step.apply.manifest.key;
      auto node = carrying->nodes.find(key.name);
      if (key.kind->builtin_name() != "PersistentVolumeClaim" || node == carrying->nodes.end())
        continue;
      auto sent =
          call_aside(session_, apply_request(place_, step.apply.manifest.value.as_object()));
      if (sent)
        sent =
            call_aside(session_, annotate_request(key, {{storage::kSelectedNode, node->second}}));
      if (!sent) return sent.error();
      fmt::print(
          stderr,
          "the running service's files move into the claim {}; an undo wouldn't move them back\n",
          key.name);
    }
    return {};
  }

  // Does what must follow the write of a step.
  Status complete(const ReleaseStep& step) {
    const ObjectKey& key = step.apply.manifest.key;
    if (step.workload == nullptr) return {};
    if (step.renews_pods) renewed_.insert(key.name);
    if (!step.apply.before || (step.renews_pods && key.kind->builtin_name() != "CronJob"))
      return {};
    ContainerChange change;
    for (const Dependency& d : step.workload->after) {
      if (d.restarts && renewed_.contains(d.service) &&
          format_in(step.workload->object) >= Format::kLikeDocker && key.kind->group == "apps")
        change.kind = ContainerChange::Kind::kRestart;
    }
    for (const auto& container : all_containers(pod_spec_of(step.workload->object))) {
      if (Status s = change_containers(session_, place_, step.apply.before,
                                       string_in(container, "name"), change, deadline_);
          !s)
        return s;
    }
    return {};
  }

  // After an interrupted `down`, the Pods of a deleted workload may still write to its volumes.
  Status await_former_writers(const ReleaseStep& step) {
    const std::set<ObjectName> sources = sources_of(step.workload->object);
    if (std::ranges::count(sources, std::string("PersistentVolumeClaim"), &ObjectName::first) == 0)
      return {};
    auto pods = pods_of(session_, place_, {step.workload->service});
    if (!pods) return pods.error();
    for (const Object& pod : *pods) {
      if (Status s = pod.terminating() ? await_end(session_, pod, deadline_) : Status(); !s)
        return s;
    }
    return {};
  }

  Status prepare_renewal(const ReleaseStep& step) {
    if (!step.renews_pods) return {};
    if (!step.apply.before) return await_former_writers(step);
    Status asked =
        carry_layers(session_, place_, step.apply.before, results_[step.apply.manifest.key]);
    if (!asked || step.replaces) return asked;
    return pin_former_images(session_, place_, step.apply.before, step.workload->object);
  }

  void print(const ApplyStep& step, std::string_view verdict) {
    const ObjectKey& key = step.manifest.key;
    if (verdict == "unchanged" && !options_.release.one_off.empty()) return;
    if (!options_.atomic) {
      fmt::print("{} {}\n", display_name(*key.kind, key.name), verdict);
    } else if (verdict != "unchanged") {
      fmt::print("{}\n", change_line(key, verdict == "created" ? Object() : step.before,
                                     results_[key], step.prunes));
    }
    std::fflush(stdout);
  }

  bool is_reverted() {
    auto guard = guard_.kind == nullptr ? Result<Object>(Object()) : session_.get(guard_);
    std::string state(guard && *guard ? guard->field("status.state").value_or("") : "");
    return state == guards::kReverting || state == guards::kReverted;
  }

  Status await_dependencies(const ReleaseStep& step,
                            const std::set<std::string>* only_of = nullptr) {
    const Workload* workload = step.workload != nullptr ? step.workload : step.reader;
    if (workload == nullptr) return {};
    for (const Dependency& d : workload->after) {
      if (only_of != nullptr && !only_of->contains(d.service)) continue;
      if (!awaited_.emplace(d.service, d.condition).second) continue;
      Status s = await_service(session_, place_, *find_workload(translation_, d.service),
                               d.condition, deadline_);
      if (!s && step.apply.before)
        s.error().message += "\n  " + workload->service + " keeps its former release";
      if (!s) return s;
    }
    return {};
  }

  Status send_each(const ReleaseSteps& steps) {
    for (const ReleaseStep& step : steps) {
      if (Status s = await_dependencies(step); !s) return s;
      if (is_reverted()) return {};
      if (Status s = prepare_renewal(step); !s) return s;
      if (step.replaces || step.apply.prunes) {
        if (Status s = retire(session_, place_, step.apply.before, deadline_); !s) return s;
        if (step.apply.prunes) continue;
      }
      // Its status may have changed meanwhile, which would make it look configured.
      auto verdict = apply_manifest(session_, step.apply.manifest,
                                    {.field_manager = kFieldManager, .force = true});
      if (!verdict)
        return Error(verdict.error().code,
                     step.apply.manifest.key.name + ": " + verdict.error().message);
      print(step.apply, *verdict);
      if (Status s = complete(step); !s) return s;
    }
    return {};
  }

  // Sets `early` to the services that start before the transaction: the commands that it depends
  // on, and the services that these need or that must be healthy first, unless they run already.
  Result<Phases> phases_of(const ReleaseSteps& steps, std::set<std::string>* early) {
    std::set<std::string> needed, needed_early;
    std::set<ObjectName> read_early, read_later;
    for (auto step = steps.rbegin(); step != steps.rend(); ++step) {
      if (step->workload == nullptr) continue;
      const std::string& name = step->workload->service;
      bool runs = step->apply.before && !is_stopped(session_, place_, step->apply.before);
      bool is_early =
          runs_once(*step) ? needed.contains(name) : !runs && needed_early.contains(name);
      if (!is_early && runs_once(*step)) continue;
      if (is_early) early->insert(name);
      (is_early ? read_early : read_later)
          .merge(sources_of(step->apply.manifest.value.as_object()));
      for (const Dependency& d : step->workload->after) {
        needed.insert(d.service);
        if (is_early || d.condition == Dependency::Condition::kHealthy)
          needed_early.insert(d.service);
      }
    }
    Phases out;
    for (const ReleaseStep& step : steps) {
      const ObjectKey& key = step.apply.manifest.key;
      ObjectName name{key.kind->kind, key.name};
      bool is_early = early->contains(service_of(step)) || read_early.contains(name) ||
                      (!early->empty() && !key.kind->namespaced);
      bool splits = is_early && read_later.contains(name) && step.apply.before &&
                    !changed_parts(step.apply.before, results_[key]).empty();
      if (splits || (step.replaces && !runs_once(step)))
        return Error(
            Code::kBadRequest,
            fmt::format("{} must {}, which one transaction can't do; make this change without "
                        "--atomic and --guard. Nothing was changed",
                        display_name(*key.kind, key.name),
                        splits ? "change before a Job runs" : "end before its successor starts"));
      (is_early ? out.before : runs_once(step) ? out.after : out.transaction).push_back(step);
      // Its reader may be in a later phase, and wait for others of that.
      if (is_early) out.before.back().reader = nullptr;
    }
    return out;
  }

  Status send_atomically(const ReleaseSteps& all) {
    std::set<std::string> early;
    auto phases = phases_of(all, &early);
    if (!phases) return phases.error();
    std::vector<ApplyStep> steps;
    for (const ReleaseStep& step : phases->transaction) steps.push_back(step.apply);
    // The baselines of test requests must be older than the harm that a migration may do.
    wire::RequestT guarding;
    if (options_.guard) {
      GuardTimes times = options_.guard;
      times.has_snapshots = has_snapshots_;
      auto guard = add_guard(session_, call_, times, steps, &guarding);
      if (!guard) return guard.error();
      guard_ = *guard;
    }
    if (Status s = send_each(phases->before); !s) return s;
    for (const ReleaseStep& step : phases->transaction) {
      if (Status s = await_dependencies(step, &early); !s) return s;
    }
    for (const ReleaseStep& step : phases->transaction) {
      if (Status s = prepare_renewal(step); !s) return s;
    }
    int64_t began_ns = session_.now_ns();
    if (Status s = commit(steps, std::move(guarding)); !s) return s;
    Status rest;
    for (const ReleaseStep& step : phases->transaction) {
      if (rest) rest = complete(step);
    }
    if (rest) rest = send_each(phases->after);
    if (!options_.guard) return rest;
    for (const ReleaseStep& step : all) {
      if (step.workload != nullptr && (runs_once(step) || early.contains(step.workload->service)))
        fmt::print(stderr, "the guard doesn't cover {}, which starts outside of the transaction\n",
                   step.workload->service);
    }
    for (const ReleaseStep& step : phases->after) {
      if (rest && options_.guard.watch != 0 && !is_reverted())
        rest = await_service(session_, place_, *step.workload, Dependency::Condition::kHealthy,
                             deadline_);
    }
    Status followed =
        follow_guard(session_, call_, options_.guard, guard_, steps, fetch_for(session_),
                     [&] { return requests_since(session_, place_, began_ns); });
    const bool has_jobs = !early.empty() || !phases->after.empty();
    if (has_jobs && call_.exit_code != 0 && !has_snapshots_)
      fmt::print(stderr, "what the Jobs have done to data stays\n");
    if (!followed || call_.exit_code != 0) return followed;
    if (!has_jobs || !rest) return rest;
    auto guard = session_.get(guard_);
    if (!guard || guard->field("status.reason") != "NoChange") return {};
    return repeat_tests(session_, call_, *guard, std::chrono::seconds(options_.guard.watch));
  }

  Status commit(std::vector<ApplyStep>& steps, wire::RequestT guarding) {
    for (ApplyStep& step : steps) {
      // A deletion names its revision, and a migration may have taken minutes.
      auto now = step.before ? session_.get(step.manifest.key) : step.before;
      if (now && *now && now->uid() == step.before.uid()) step.before = *now;
    }
    wire::RequestT request = transaction_of(session_, steps);
    std::ranges::move(guarding.operations, std::back_inserter(request.operations));
    if (request.operations.empty()) return {};
    auto answer = send_steps(session_, steps, std::move(request));
    if (!answer) return answer.error();
    for (size_t i = 0; i < steps.size(); ++i)
      print(steps[i], outcome_of(steps[i], answer->answer(), answer->outcome(i)).verdict);
    return {};
  }

  const Invocation& call_;
  Session& session_;
  const Place& place_;
  const Translation& translation_;
  const StartOptions& options_;
  const Deadline& deadline_;
  std::map<ObjectKey, Object> results_;  // of the dry run
  std::set<std::string> renewed_;        // services
  std::set<std::pair<std::string, Dependency::Condition>> awaited_;
  bool has_snapshots_ = false;
  ObjectKey guard_ = {};  // without a kind if there will be none
};

}  // namespace

Status start(const Invocation& call, Session& session, const Place& place,
             const Translation& translation, const StartOptions& options,
             const Deadline& deadline) {
  session.hide_warnings_of_dry_runs();
  // Now the running release still names the snapshots that an undo needs. A failure harms nothing.
  if (auto snapshots = Snapshots::read(session, place)) (void)snapshots->collect_garbage();
  auto steps = release_steps(session, place, translation, options.release, deadline);
  if (!steps) return steps.error();
  return Starter(call, session, place, translation, options, deadline).run(*steps);
}

Result<boost::json::object> start_dependencies(const Invocation& call, Session& session,
                                               const Place& place, const Translation& translation,
                                               const std::string& service,
                                               const Deadline& deadline) {
  session.hide_warnings_of_dry_runs();
  const StartOptions options{.release = {.partial = true, .one_off = service}, .wait = false};
  auto steps = release_steps(session, place, translation, options.release, deadline);
  if (!steps) return steps.error();
  const ReleaseStep own = steps->back();
  KUBUS_CHECK(own.workload != nullptr && own.workload->service == service);
  steps->pop_back();
  // A repeated migration is no release.
  if (std::ranges::any_of(*steps,
                          [](const auto& step) { return step.renews_pods && !runs_once(step); })) {
    begin_slow_command(session);
  } else {
    begin_aside_command(session);
  }
  Status started = Starter(call, session, place, translation, options, deadline).run(*steps, &own);
  for (const Dependency& d : own.workload->after) {
    if (started)
      started = await_service(session, place, *find_workload(translation, d.service), d.condition,
                              deadline);
  }
  if (!started) return started.error();
  return own.apply.manifest.value.as_object();
}

}  // namespace kubus::cli::compose
