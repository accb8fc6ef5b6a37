#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "cli/check/checking.h"
#include "cli/command/remote.h"
#include "cli/guards/baselines.h"
#include "cli/guards/guarding.h"
#include "cli/history/arguments.h"
#include "cli/output/pretty_json.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "services/common/host/os/environment.h"
#include "services/history/inquiry/identity.h"
#include "services/history/inquiry/people.h"

namespace kubus::cli::verb_check {
namespace {

struct Form {
  std::string_view name;
  int exit_code;
  bool allowable;
};
// In the order of check::Ending.
constexpr std::array<Form, 6> kForms{{{"good", 0, false},
                                      {"bad", 3, false},
                                      {"other-cause", 1, true},
                                      {"unproven", 1, true},
                                      {"command-failed", 4, false},
                                      {"unchanged", 5, true}}};

void declare(Options* options) {
  options->text("for", "TIME", "Watch Pods and requests for this time, up to 1h").require();
  options->text("since", "POINT",
                "Judge the changes after this revision, time or age, or after the creation of "
                "KIND/NAME");
  options->text("by", "USER",
                "Judge this user's changes (default: yours, or those of the creator of KIND/NAME)");
  options->text("release", "NAME",
                "Judge only the objects of this Helm release or Argo CD application");
  add_namespace_options(options);
  add_job_wait_option(options);
  add_test_options(options);
  options->list("allow", "RESULT", "Exit with 0 also for unchanged, unproven or other-cause");
  options->text("output,o", "FORMAT", "text or json", "text");
}

// People name the namespace once, to the tool that they are used to.
std::string namespace_of(const Invocation& call) {
  if (call.options.flag("all-namespaces")) return "";
  std::string out = call.options.text("namespace");
  if (call.options.given("namespace") && !call.adds_namespace) return out;
  const std::vector<std::string>& words = call.words;
  std::string tool = words.empty() ? "" : words[0].substr(words[0].rfind('/') + 1);
  if (tool != "helm" && tool != "kubectl" && tool != "kubus") return out;
  if (tool == "helm" && !environment_value("HELM_NAMESPACE").empty())
    out = environment_value("HELM_NAMESPACE");
  for (size_t i = 1; i < words.size() && words[i] != "--"; ++i) {
    if (words[i - 1] == "-n" || words[i - 1] == "--namespace") out = words[i];
    if (words[i].starts_with("--namespace=") || words[i].starts_with("-n="))
      out = words[i].substr(words[i].find('=') + 1);
  }
  return out;
}

// A hook has no clock or revision of its release, but an earlier hook can create an object.
Status start_at_creation(Session& session, Invocation call, check::Task* task) {
  call.words = {call.options.text("since")};
  auto key = one_object(call, "check --for 5m --since");
  auto versions = key ? versions_of(session, *key, {}) : key.error();
  if (!versions) return versions.error();
  auto created = std::ranges::find(*versions, wire::EventType::Added,
                                   [](const kit::EventView& e) { return e->type(); });
  if (created == versions->end())
    return Error(Code::kNotFound, "--since: the history has no creation of " + call.words[0]);
  task->after = created->revision();
  if (task->scope.author.empty()) task->scope.author = author_name(*created);
  return {};
}

Status find_start(Session& session, const Invocation& call, check::Task* task) {
  const std::string& since = call.options.text("since");
  if (since.find('/') != std::string::npos) return start_at_creation(session, call, task);
  // Unlike other verbs, this one must not go on with what compaction has left of the range.
  auto after = end_at(session, "--since", since);
  if (!after) return after.error();
  task->after = *after;
  auto author = task->scope.author.empty() ? name_of_reader(session) : task->scope.author;
  if (!author) return author.error();
  task->scope.author = *author;
  return {};
}

Status check_arguments(const Invocation& call) {
  if (call.words.empty() == call.options.text("since").empty())
    return Error(Code::kBadRequest, "give either a command after --, or --since");
  if (call.options.text("output") != "text" && call.options.text("output") != "json")
    return Error(Code::kBadRequest, "-o must be text or json");
  for (const std::string& name : call.options.list("allow")) {
    auto form = std::ranges::find(kForms, name, &Form::name);
    if (form == kForms.end() || !form->allowable)
      return Error(Code::kBadRequest, "--allow takes unchanged, unproven or other-cause");
  }
  return {};
}

// With --since, it is too late for a baseline.
Status prepare_tests(Session& session, const Invocation& call, check::Task* task) {
  auto options = test_options_of(call);
  if (!options) return options.error();
  if (task->command.empty() || task->scope.ns.empty()) {
    if (!options->is_demanded()) return {};
    return Error(Code::kBadRequest, "test requests need a command after --, and one namespace");
  }
  auto plan = plan_tests(session, call, task->scope.ns, {});
  if (!plan) return plan.error();
  task->tests = *std::move(plan);
  task->send_tests = test_sender(session, call);
  return {};
}

void print_report(const Invocation& call, const check::Task& task, const check::Report& report,
                  std::string_view result) {
  namespace json = boost::json;
  if (call.options.text("output") == "text") {
    if (report.why) fmt::print("\n{}\n", to_text(*report.why, task.scope.ns));
    for (const std::string& what : report.unchecked) fmt::print("not checked: {}\n", what);
    fmt::print("{}: {}\n", result, report.message);
    return;
  }
  json::object out{{"result", result},
                   {"message", report.message},
                   {"user", task.scope.author},
                   {"since", task.after.value()},
                   {"changed", json::value_from(report.changed)},
                   {"watched", json::value_from(report.watched)},
                   {"unchecked", json::value_from(report.unchecked)},
                   {"requests", report.requests}};
  if (report.command_exit_code) out["commandExitCode"] = *report.command_exit_code;
  if (report.why) out["answer"] = to_json(*report.why);
  fmt::print("{}\n", pretty_json(out));
}

Status run(const Invocation& call) {
  auto time = parse_duration(call.options.text("for"));
  if (!time || *time < std::chrono::seconds(1) || *time > std::chrono::hours(1))
    return Error(Code::kBadRequest, "--for must be a time from 1s to 1h");
  if (Status s = check_arguments(call); !s) return s;
  check::Task task{{call.options.text("by"), namespace_of(call), call.options.text("release")},
                   Revision(),
                   *time,
                   call.words,
                   call.options.text("output") == "text" ? stdout : stderr};
  const auto job_wait = job_wait_of(call);
  if (!job_wait) return job_wait.error();
  task.job_wait_seconds = *job_wait;
  auto session = open_session(call);
  if (!session) return session.error();
  (*session)->hide_warnings_of_dry_runs();
  // Without this right the history would look empty, so the command doesn't start.
  auto pods = read_objects(**session, {&schema::builtin_kind("", "pods"), task.scope.ns, {}},
                           "kubus.io/none", "", Revision());
  if (!pods) return pods.error();
  if (Status s = prepare_tests(**session, call, &task); !s) return s;
  if (Status s = find_start(**session, call, &task); !s) return s;
  auto report = check::run_check(**session, task);
  if (!report) return report.error();
  const Form& form = kForms.at(static_cast<size_t>(report->ending));
  print_report(call, task, *report, form.name);
  if (std::ranges::count(call.options.list("allow"), form.name) == 0)
    call.exit_code = form.exit_code;
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "check",
    .group = VerbGroup::kObjects,
    .summary = "Judge the changes of another tool, such as Helm, by what they do",
    .usage = {"check --for TIME [options] -- COMMAND…", "check --for TIME --since POINT [options]"},
    .details =
        "Runs the command, and judges what your user changes meanwhile by Pods and requests. It "
        "reverts nothing, and needs only the role `view`. Without `-n`, it takes the namespace of "
        "a command of helm, kubectl or kubus. A command that waits for a bad change gets "
        "SIGTERM.\n\n"
        "The exit code is 0 if the change is good, and 3 only if it is bad. It is 4 if the command "
        "failed, 5 if nothing changed, and 1 for a fault with another cause or without proof.",
    .examples = {{"kubus check --for 5m -- helm upgrade shop ./chart"},
                 {"kubus check --for 5m --since -10m --by ann -n shop"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_check
