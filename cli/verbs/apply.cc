#include <fmt/format.h>

#include <cstdio>
#include <set>

#include "cli/apply/applying.h"
#include "cli/apply/dependent_steps.h"
#include "cli/apply/pruning.h"
#include "cli/guards/guarding.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "cli/releases/snapshot_steps.h"
#include "cli/releases/submitting.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/standing.h"
#include "services/history/releases/commands.h"

namespace kubus::cli::verb_apply {
namespace {

void declare(Options* options) {
  add_apply_options(options);
  options->flag("atomic", "Apply all manifests in one transaction, or none");
  add_guard_options(options);
  add_dry_run_option(options);
  options->text("output,o", "FORMAT", "Print the objects: name, yaml, json or jsonpath=TEMPLATE");
}

// Prints a line for each step, or at the end the objects in the format of -o.
class Report {
 public:
  Report(const Invocation& call, std::optional<ObjectPrinter> printer)
      : call_(call), printer_(std::move(printer)) {}

  bool is_dry_run() const { return call_.options.flag("dry-run"); }
  bool needs_objects() const { return printer_.has_value(); }
  bool has_refusals() const { return refused_ > 0; }

  void accepted(const ApplyStep& step, StepOutcome outcome) {
    if (!step.warning.empty()) fmt::print(stderr, "Warning: {}\n", printable(step.warning));
    if (printer_ && outcome.object) return objects_.push_back(std::move(outcome.object));
    std::string name = display_name(*step.manifest.key.kind, step.manifest.key.name);
    if (printer_ && step.prunes && call_.options.text("output") != "name") return;
    if (printer_) return names_.push_back(std::move(name));
    if (!step.prunes && call_.options.flag("server-side")) outcome.verdict = "serverside-applied";
    fmt::print("{} {}{}\n", name, outcome.verdict, is_dry_run() ? " (dry run)" : "");
  }

  void refused(const Manifest& manifest, const Error& why) {
    ++refused_;
    std::fflush(stdout);
    fmt::print(stderr, "{}: {}{}\n", manifest.source, why.message, conflict_hint(why));
  }

  // Names what --prune is about to delete.
  static void announce(const std::vector<ApplyStep>& steps) {
    std::string list;
    for (const ApplyStep& step : steps) {
      const ObjectKey& key = step.manifest.key;
      if (!step.prunes) continue;
      list += fmt::format("  {}{}{}\n", printable(display_name(*key.kind, key.name)),
                          key.ns.empty() ? "" : " -n ", key.ns);
    }
    std::fflush(stdout);
    if (!list.empty()) fmt::print(stderr, "Not in the manifests, so --prune deletes:\n{}", list);
  }

  // `manifests`: how many were to be applied.
  Status print_objects(size_t manifests) {
    if (!printer_) return {};
    Status printed = objects_.empty() ? Status() : printer_->print(objects_, manifests == 1, 0);
    if (call_.options.text("output") == "name") {
      for (const std::string& name : names_) fmt::print("{}\n", name);
    } else if (printed && !names_.empty()) {
      return Error(Code::kTooLarge,
                   fmt::format("the manifests were accepted, but the answer had no room for {} of "
                               "their objects",
                               names_.size()));
    }
    return printed;
  }

  Status finish(size_t manifests) {
    Status printed = print_objects(manifests);
    if (refused_ == 0) return printed;
    return Error(Code::kInvalid,
                 fmt::format("{} of {} manifests were refused{}", refused_, manifests,
                             call_.options.flag("prune") ? ", so nothing was pruned" : ""));
  }

 private:
  const Invocation& call_;
  std::optional<ObjectPrinter> printer_;
  std::vector<Object> objects_;
  std::vector<std::string> names_;  // of the steps without an object
  size_t refused_ = 0;
};

// A store of an earlier release refuses a Guard like any kind that it doesn't know.
Error with_advice_to_upgrade(Session& session, const ObjectKey& guard, const Error& refusal) {
  if (refusal.code != Code::kInvalid) return refusal;
  auto listed = session.list_all(*guard.kind, guard.ns, "", "metadata.name=" + guard.name);
  if (listed || listed.error().code != Code::kNotFound) return refusal;
  return Error(refusal.code,
               "a store of an earlier release has no Guards; upgrade all machines of the control "
               "plane to use --guard or --confirm\n  nothing was applied");
}

Status prune(Session& session, const Invocation& call, const std::vector<ApplyStep>& deletions,
             Report* report) {
  if (!report->is_dry_run()) Report::announce(deletions);
  if (Status s = announce_data_losses(session, proposals_of(deletions)); !s) return s;
  for (const ApplyStep& step : deletions) {
    auto deleted = send_deletion(session, call, step);
    if (!deleted) return refusal_of(step.manifest, deleted.error());
    if (*deleted) report->accepted(step, {"pruned", {}});
  }
  return {};
}

// Returns those of that namespace.
std::vector<std::string> applications_of(const std::vector<ApplyStep>& steps,
                                         const std::string& ns) {
  std::set<std::string> names;
  for (const ApplyStep& step : steps) {
    const ObjectKey& key = step.manifest.key;
    if (key.ns != ns || !guards::is_workload(*key.kind)) continue;
    const std::string name =
        releases::application_in(value_in(step.manifest.value, "metadata")).name;
    names.insert(name.empty() ? key.name : name);
  }
  return {names.begin(), names.end()};
}

// Sends the transaction as the last step of a Release. Returns the answer to its dry run.
Result<inquiry::TransactionAnswer> release(Session& session, const std::vector<ApplyStep>& steps,
                                           const ObjectKey& guard, wire::RequestT request,
                                           Revision planned_at, Script* script) {
  session.hide_warnings_of_dry_runs();
  request.dry_run = true;
  auto try_out = [&] {
    request.id = id_in_command(session);
    return send_steps(session, steps, request);
  };
  auto trial = try_out();
  if (!trial) return trial;
  wire::RequestT real = request;
  std::vector<ObjectKey> subjects;
  for (size_t i = 0; i < steps.size(); ++i) {
    require_unchanged(steps[i], false, real.operations[i].get());
    subjects.push_back(steps[i].manifest.key);
  }
  script->add_transaction(subjects, guard, std::move(real));
  for (size_t i = 0; i < request.operations.size(); ++i) {
    for (const std::string& warning : strings_of(trial->outcome(i).warnings()))
      script->say("Warning: " + printable(warning), Line::Type::kWarning);
  }
  auto explain = [&](const releasing::Step&, bool) -> std::optional<Error> {
    const auto again = try_out();
    return again ? std::nullopt : std::optional(again.error());
  };
  const ScriptResult result =
      run_release(session, script, {"apply", applications_of(steps, guard.ns), planned_at},
                  Deadline(session, std::nullopt), {.explain = explain});
  if (result.status) return trial;
  const Error& why = result.status.error();
  if (result.plan_again) return Error(Code::kConflict, why.message);
  return Error(why.code == Code::kConflict ? Code::kInvalid : why.code, why.message);
}

// Sets `outdated` if nothing was applied, because an object to prune has changed or another
// Release came first.
Status try_atomically(Session& session, const Invocation& call,
                      const std::vector<Manifest>& manifests, GuardTimes times, Report* report,
                      bool* outdated) {
  const bool is_release = times && !report->is_dry_run();
  const auto planned_at = is_release ? present_revision(session) : Revision();
  auto steps = planned_at ? steps_of(session, call, manifests) : planned_at.error();
  if (!steps) return Error(steps.error().code, steps.error().message + "\n  nothing was applied");
  wire::RequestT request = transaction_of(session, *steps);
  request.dry_run = report->is_dry_run();
  for (const auto& op : request.operations)
    op->return_object = report->needs_objects() && !is_release;
  Script script{namespace_for_guard(call, *steps)};
  if (is_release) {
    const std::chrono::seconds duration(times.watch + times.confirm);
    const auto added = add_snapshot_steps(session, call, *steps, duration, &script);
    if (!added) return added.error();
    times.has_snapshots = *added;
  }
  auto guard = times ? add_guard(session, call, times, *steps, &request) : ObjectKey();
  if (!guard) return guard.error();
  if (is_release) {
    if (Status s = postpone_deletions_of_data(session, guard->name, &*steps, &request); !s)
      return s;
  }
  if (!request.dry_run) Report::announce(*steps);
  if (Status s = announce_data_losses(session, proposals_of(*steps)); !s) return s;
  auto answer = is_release
                    ? release(session, *steps, *guard, std::move(request), *planned_at, &script)
                    : send_steps(session, *steps, std::move(request));
  *outdated = !answer && answer.error().code == Code::kConflict;
  if (!answer)
    return times ? with_advice_to_upgrade(session, *guard, answer.error()) : answer.error();
  for (size_t i = 0; i < steps->size(); ++i) {
    const ApplyStep& step = (*steps)[i];
    StepOutcome outcome = outcome_of(step, answer->answer(), answer->outcome(i));
    if (report->needs_objects() && !outcome.object && !step.prunes && !report->is_dry_run()) {
      if (auto stored = session.get(step.manifest.key)) outcome.object = *std::move(stored);
    }
    report->accepted(step, std::move(outcome));
  }
  Status printed =
      report->finish(static_cast<size_t>(std::ranges::count(*steps, false, &ApplyStep::prunes)));
  if (!is_release) return printed;
  Status followed = follow_guard(session, call, times, *guard, *steps, fetch_for(session));
  return followed && call.exit_code == 0 ? printed : followed;
}

Status apply_atomically(Session& session, const Invocation& call,
                        const std::vector<Manifest>& manifests, GuardTimes times, Report* report) {
  Status done;
  (void)retry_on_conflict([&] {
    bool outdated = false;
    done = try_atomically(session, call, manifests, times, report, &outdated);
    return outdated ? done : Status();
  });
  return done;
}

void send_each(Session& session, const Invocation& call, const std::vector<Manifest>& manifests,
               Report* report) {
  for (const Manifest& manifest : manifests) {
    auto step = step_of(session, manifest, apply_options_of(call));
    Status ready = step ? announce_data_losses(session, proposals_of({*step})) : step.error();
    auto outcome = ready ? send_step(session, *step, false) : ready.error();
    if (outcome) {
      report->accepted(*step, *std::move(outcome));
    } else {
      report->refused(manifest, outcome.error());
    }
  }
}

void try_each(Session& session, const Invocation& call, const std::vector<Manifest>& manifests,
              Report* report) {
  std::vector<ApplyStep> steps;
  std::vector<Status> prepared;
  for (const Manifest& manifest : manifests) {
    auto step = step_of(session, manifest, apply_options_of(call));
    prepared.push_back(step ? Status() : Status(step.error()));
    if (step) steps.push_back(*std::move(step));
  }
  auto outcomes = dry_run_steps(session, steps, report->needs_objects());
  for (size_t i = 0, next = 0; i < manifests.size(); ++i) {
    auto outcome = prepared[i] ? std::move(outcomes[next++]) : prepared[i].error();
    if (outcome) {
      report->accepted(steps[next - 1], *std::move(outcome));
    } else {
      report->refused(manifests[i], outcome.error());
    }
  }
}

// Applies every manifest, so that one refusal doesn't hide the next.
Status apply_one_by_one(Session& session, const Invocation& call, const std::vector<Manifest>& all,
                        Report* report) {
  auto deletions = deletions_of(session, call, all);
  if (!deletions) return deletions.error();
  std::vector<Manifest> manifests = in_order_of_need(selected_manifests(call, all), session);
  (report->is_dry_run() ? try_each : send_each)(session, call, manifests, report);
  Status pruned = report->has_refusals() ? Status() : prune(session, call, *deletions, report);
  Status finished = report->finish(manifests.size());
  return pruned ? finished : pruned;
}

Result<std::optional<ObjectPrinter>> printer_of(const Invocation& call) {
  const std::string& format = call.options.text("output");
  static const std::optional<ObjectPrinter> kNone;  // gcc may warn of a temporary
  if (format.empty()) return kNone;
  auto printer = ObjectPrinter::create(format, {});
  if (printer && !printer->is_table()) return std::optional(*std::move(printer));
  if (format.starts_with("jsonpath=")) return printer.error();
  return Error(Code::kBadRequest,
               fmt::format("-o must be name, yaml, json or jsonpath=TEMPLATE, not \"{}\"",
                           printable(format)));
}

Status run(const Invocation& call) {
  auto printer = printer_of(call);
  if (!printer) return printer.error();
  auto times = guard_times_of(call);
  if (!times) return times.error();
  if (is_client_dry_run(call) && call.options.flag("prune"))
    return Error(Code::kBadRequest, "--prune needs the cluster; use --dry-run=server");
  auto manifests = manifests_to_apply(call, "apply");
  if (!manifests) return manifests.error();
  if (is_client_dry_run(call))
    return check_manifests(selected_manifests(call, *manifests), *printer ? &**printer : nullptr);
  auto session = open_session(call);
  if (!session) return session.error();
  std::vector<std::string> paths = call.options.list("filename");
  paths.push_back(call.options.text("kustomize"));
  if (Status s = record_commit(paths); !s) return s;
  Report report(call, *std::move(printer));
  if (call.options.flag("atomic") || *times)
    return apply_atomically(**session, call, *manifests, *times, &report);
  return apply_one_by_one(**session, call, *manifests, &report);
}

}  // namespace

extern const Verb kVerb{
    .name = "apply",
    .group = VerbGroup::kObjects,
    .summary = "Create or update objects from manifests (server-side apply)",
    .usage = {"apply -f FILE|FOLDER|- [options]", "apply -k FOLDER [options]"},
    .details =
        "Applies each manifest, also if others are refused. With `--atomic` it applies all or "
        "none, up to 512 objects and 4 MiB. A namespace or a definition may stand anywhere among "
        "its objects. `kubus undo` reverts the entire command. The unedited output of `kubus get "
        "--at POINT -o yaml` restores the fields of that version, whoever changed them since."
        "\n\n`--guard` and `--confirm` include `--atomic`, and last up to an hour. `--guard` "
        "restarts the workloads that read changed configuration, and waits for the verdict. The "
        "exit code is 0 if the change has proved good, 3 if "
        "it was reverted, and 1 if it stays without that proof. After Ctrl-C the cluster goes on "
        "guarding.",
    .examples = {{"kubus apply -f web.yaml"},
                 {"cat web.yaml | kubus apply -f -"},
                 {"kubus apply -f manifests/ -n shop --dry-run"},
                 {"kubus apply -R -f manifests/ --atomic", "all or nothing"},
                 {"kubus apply -f shop/ --guard 5m", "revert it if Pods or requests fail"},
                 {"kubus apply -f shop/ --guard 5m --canary", "try one new Pod first"},
                 {"kubus apply -k overlays/prod --prune -l app=shop"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_apply
