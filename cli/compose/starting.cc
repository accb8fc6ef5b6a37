#include "cli/compose/starting.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "cli/compose/readiness.h"
#include "cli/compose/selecting.h"
#include "cli/compose/stopping.h"
#include "cli/compose/summary.h"
#include "cli/objects/dependent_steps.h"
#include "cli/objects/resources.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/guards/guards.h"

namespace kubus::cli::compose {
namespace {

using ReleaseSteps = std::vector<ReleaseStep>;

bool runs_once(const ReleaseStep& step) {
  return step.workload != nullptr && (step.replaces || step.workload->object.at("kind") == "Job");
}

std::string service_of(const ReleaseStep& step) {
  return string_in(value_at(step.apply.manifest.value, "/metadata/labels"), kServiceLabel);
}

struct Phases {
  ReleaseSteps before, transaction, after;
};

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

  Status run(const ReleaseSteps& steps) {
    if (Status s = try_out(steps); !s) return s;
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

 private:
  Status try_out(const ReleaseSteps& steps) {
    std::vector<ApplyStep> trials = trial_steps(steps);
    auto outcomes = dry_run_steps(session_, trials, true);
    for (size_t i = 0; i < steps.size(); ++i) {
      const ObjectKey& key = steps[i].apply.manifest.key;
      if (!outcomes[i])
        return Error(outcomes[i].error().code,
                     key.name + ": " + outcomes[i].error().message + "; nothing was changed");
      results_[key] = outcomes[i]->object;
    }
    return {};
  }

  void print(const ApplyStep& step, std::string_view verdict) {
    const ObjectKey& key = step.manifest.key;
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
    if (step.workload == nullptr) return {};
    for (const Dependency& d : step.workload->after) {
      if (only_of != nullptr && !only_of->contains(d.service)) continue;
      if (Status s = await_service(session_, place_, *find_workload(translation_, d.service),
                                   d.condition, deadline_);
          !s)
        return s;
    }
    return {};
  }

  Status send_each(const ReleaseSteps& steps) {
    for (const ReleaseStep& step : steps) {
      if (Status s = await_dependencies(step); !s) return s;
      if (is_reverted()) return {};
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
      bool runs =
          step->apply.before && value_at(fields_in(step->apply.before), "/spec/replicas") != 0;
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
    }
    return out;
  }

  Status send_atomically(const ReleaseSteps& all) {
    std::set<std::string> early;
    auto phases = phases_of(all, &early);
    if (!phases) return phases.error();
    if (Status s = send_each(phases->before); !s) return s;
    std::vector<ApplyStep> steps;
    for (const ReleaseStep& step : phases->transaction) {
      if (Status s = await_dependencies(step, &early); !s) return s;
      steps.push_back(step.apply);
    }
    int64_t began_ns = session_.now_ns();
    if (Status s = commit(steps); !s) return s;
    Status rest = send_each(phases->after);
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
    return followed && call_.exit_code == 0 ? rest : followed;
  }

  Status commit(std::vector<ApplyStep>& steps) {
    for (ApplyStep& step : steps) {
      // A deletion names its revision, and a migration may have taken minutes.
      auto now = step.before ? session_.get(step.manifest.key) : step.before;
      if (now && *now && now->uid() == step.before.uid()) step.before = *now;
    }
    wire::RequestT request = transaction_of(session_, steps);
    auto guard =
        options_.guard ? add_guard(session_, call_, options_.guard, steps, &request) : ObjectKey();
    if (!guard) return guard.error();
    if (request.operations.empty()) return {};
    auto answer = send_steps(session_, steps, std::move(request));
    if (!answer) return answer.error();
    guard_ = *guard;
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
  ObjectKey guard_ = {};                 // without a kind until it is created
};

}  // namespace

Status start(const Invocation& call, Session& session, const Place& place,
             const Translation& translation, const StartOptions& options,
             const Deadline& deadline) {
  session.hide_warnings_of_dry_runs();
  auto steps = release_steps(session, place, translation, options.release, deadline);
  if (!steps) return steps.error();
  return Starter(call, session, place, translation, options, deadline).run(*steps);
}

}  // namespace kubus::cli::compose
