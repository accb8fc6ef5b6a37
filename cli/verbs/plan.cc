#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <set>

#include "cli/apply/applying.h"
#include "cli/compose/invocation.h"
#include "cli/drain/moving.h"
#include "cli/guards/guarding.h"
#include "cli/objects/changes.h"
#include "cli/output/pretty_json.h"
#include "cli/output/safe_output.h"
#include "cli/output/style.h"
#include "cli/plan/asking.h"
#include "cli/plan/helm_upgrade.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "services/history/undo/undo.h"

namespace kubus::cli::verb_plan {
namespace {

using plan::Operation;
using plan::Question;

constexpr int kRefused = 1, kOpensProblem = 3;
constexpr const char* kCompose = "-f compose.yaml";

void declare(Options* options) {
  add_apply_options(options);
  add_guard_options(options);
  compose::add_project_options(options);
  options->text("release", "NAME", "Rehearse `helm upgrade` of this release to the manifests");
  options->flag("strict", "Also exit with 3 for a warning, such as the loss of a volume");
  options->text("cascade", "MODE", "Dependents of a deletion: background, foreground or orphan",
                "background");
  options->flag("each", "The loss of each node, one at a time");
  options->flag("ignore-daemonsets", "Leave the Pods of DaemonSets running");
  options->flag("force", "Also evict Pods without a controller");
  options->flag("delete-emptydir-data", "Also evict Pods with emptyDir volumes");
  options->flag("volumes", "Move the local claims, and show their sizes and the room");
  options->text("pod-selector", "SELECTOR", "Evict only Pods with these labels");
  options->text("output,o", "FORMAT", "text, json or markdown", "text");
}

// An ignored option would plan another change than the user means.
Status check_options(const Invocation& call, std::string_view form) {
  struct Use {
    std::string_view option, form, other_form = form;
  };
  static constexpr Use kUses[] = {{"filename", "-f", "delete"},
                                  {"recursive", "-f", "delete"},
                                  {"kustomize", "-f", "delete"},
                                  {"selector", "-f", "delete"},
                                  {"all", "-f", "delete"},
                                  {"prune", "-f"},
                                  {"prune-allowlist", "-f"},
                                  {"force-conflicts", "-f"},
                                  {"field-manager", "-f"},
                                  {"release", "-f"},
                                  {"guard", "-f", kCompose},
                                  {"canary", "-f", kCompose},
                                  {"test-requests", "-f", kCompose},
                                  {"test-path", "-f", kCompose},
                                  {"confirm", "-f", kCompose},
                                  {"project-name", kCompose},
                                  {"profile", kCompose},
                                  {"env-file", kCompose},
                                  {"build", kCompose},
                                  {"builder", kCompose},
                                  {"remove-orphans", kCompose},
                                  {"cascade", "delete"},
                                  {"each", "lose"},
                                  {"ignore-daemonsets", "drain"},
                                  {"force", "drain"},
                                  {"volumes", "drain"},
                                  {"delete-emptydir-data", "drain"},
                                  {"pod-selector", "drain"}};
  if (call.options.flag("volumes") && call.options.given("pod-selector"))
    return Error(Code::kBadRequest, "--volumes can't be combined with --pod-selector");
  for (const Use& use : kUses) {
    if (form == use.form || form == use.other_form || !call.options.given(use.option)) continue;
    if (form == kCompose && use.option == "filename") continue;
    if (form == kCompose)
      return Error(Code::kBadRequest,
                   fmt::format("--{} can't be combined with a Compose file", use.option));
    return Error(Code::kBadRequest,
                 fmt::format("--{} belongs to `kubus plan {}`", use.option, use.form));
  }
  for (const char* option :
       {"selector", "all", "prune", "prune-allowlist", "field-manager", "server-side", "guard",
        "canary", "confirm", "test-requests", "test-path", "file"}) {
    if (call.options.given("release") && call.options.has(option) && call.options.given(option))
      return Error(Code::kBadRequest, fmt::format("--{} can't be combined with --release", option));
  }
  const std::string& format = call.options.text("output");
  if (format == "text" || format == "json" || format == "markdown") return {};
  return Error(Code::kBadRequest,
               fmt::format("--output must be text, json or markdown, not \"{}\"", format));
}

bool has_manifests(const Invocation& call) {
  return call.options.given("filename") || call.options.given("kustomize");
}

// Returns the question without its operations and the revision of `last`, which need the cluster.
Result<Question> question_named(const Invocation& call, std::string_view form) {
  Question out;
  const OptionValues& o = call.options;
  std::string word = call.words.size() == 1 ? call.words[0] : "";
  if (form == "undo") {
    out.type = Question::Type::kUndo;
    out.revision = parse_integer<uint64_t>(word).value_or(0);
    if (out.revision != 0 || word == "last") return out;
    return Error(Code::kBadRequest, "name one revision or `last`, as in `kubus plan undo 1200`");
  }
  auto times = guard_times_of(call);
  if (!times) return times.error();
  out.guard = times->watch != 0;
  if (form != "drain" && form != "lose") return out;
  out.type = form == "drain"  ? Question::Type::kDrain
             : o.flag("each") ? Question::Type::kLoseEach
                              : Question::Type::kLose;
  out.node = word.starts_with("node/") ? word.substr(word.find('/') + 1) : word;
  out.drain = {o.flag("ignore-daemonsets"), o.flag("force"), o.flag("delete-emptydir-data"),
               o.text("pod-selector")};
  if (o.flag("each") ? call.words.empty() : !out.node.empty()) return out;
  return Error(Code::kBadRequest, fmt::format("name one node{}, as in `kubus plan {} n1`",
                                              form == "lose" ? " or give --each" : "", form));
}

Status add_applies(Result<std::vector<ApplyStep>> steps, Question* question) {
  if (!steps) return steps.error();
  std::set<ObjectKey> seen;
  for (ApplyStep& step : *steps) {
    if (!seen.insert(step.manifest.key).second) {
      std::fprintf(stderr, "Warning: %s replaces an earlier manifest of the same object\n",
                   printable(step.manifest.source).c_str());
    }
    Operation& op = question->operations.emplace_back(operation_on(
        step.manifest.key, step.prunes ? Operation::Verb::kDelete : Operation::Verb::kApply));
    op.body = std::move(step.manifest.value);
    op.field_manager = step.field_manager;
    op.force = step.force;
  }
  return {};
}

Status add_deletions(Session& session, const Invocation& call,
                     const std::vector<Manifest>& manifests, Question* question) {
  const std::string& cascade = call.options.text("cascade");
  if (cascade != "background" && cascade != "foreground" && cascade != "orphan") {
    return Error(
        Code::kBadRequest,
        fmt::format("--cascade must be background, foreground or orphan, not \"{}\"", cascade));
  }
  auto keys = has_manifests(call) ? std::vector<ObjectKey>() : selected_keys(session, call);
  if (!keys) return keys.error();
  for (const Manifest& manifest : manifests) keys->push_back(manifest.key);
  for (const ObjectKey& key : *keys) {
    Operation& op = question->operations.emplace_back(operation_on(key, Operation::Verb::kDelete));
    if (cascade == "foreground") op.propagation = Operation::Propagation::kForeground;
    if (cascade == "orphan") op.propagation = Operation::Propagation::kOrphan;
  }
  return {};
}

// As `kubus undo last`.
Status find_last_change(Session& session, const Invocation& call, Question* question) {
  auto revision = undo::last_change_by_person_in(
      session, call.options.given("namespace") ? call.options.text("namespace") : "");
  if (!revision) return revision.error();
  question->revision = *revision;
  return {};
}

// Sets `json` to the answer.
Result<plan::Answer> plan_release(Session& session, const Invocation& call,
                                  const std::vector<Manifest>& manifests, std::string* json) {
  const OptionValues& o = call.options;
  auto upgrade = helm_upgrade(
      session, {o.text("release"), o.text("namespace"), o.flag("force-conflicts")}, manifests);
  if (!upgrade) return upgrade.error();
  Result<plan::Answer> answer =
      plan::Answer{.verdict = plan::Verdict::kRefused, .refusals = upgrade->refusals};
  if (upgrade->refusals.empty())
    answer = ask_for_plan(session, call, {.operations = std::move(upgrade->operations)}, json);
  if (!answer) return answer;
  if (answer->verdict != plan::Verdict::kRefused) {
    std::ranges::move(upgrade->notes, std::back_inserter(answer->consequences));
    std::ranges::stable_sort(answer->consequences, {}, &plan::Consequence::level);
  }
  *json = boost::json::serialize(plan::answer_json(*answer));
  return answer;
}

int exit_code_of(const Invocation& call, const plan::Answer& answer) {
  if (answer.verdict == plan::Verdict::kRefused) return kRefused;
  if (answer.verdict == plan::Verdict::kProblems) return kOpensProblem;
  if (!call.options.flag("strict") || !plan::has_warnings(answer)) return 0;
  std::fprintf(stderr, "The plan has warnings, so it fails with --strict.\n");
  return kOpensProblem;
}

// Starts the message of each refusal with the file and line of its manifest.
void name_sources(const std::vector<Manifest>& manifests, plan::Answer* answer) {
  for (plan::Refusal& r : answer->refusals) {
    auto found = std::ranges::find_if(manifests, [&](const Manifest& m) {
      return m.key.kind->kind == r.object.kind && m.key.ns == r.object.ns &&
             m.key.name == r.object.name;
    });
    if (found != manifests.end()) r.message = fmt::format("{}: {}", found->source, r.message);
  }
}

void print(const Invocation& call, const plan::Answer& answer, const std::string& json) {
  const std::string& format = call.options.text("output");
  if (format == "json") {
    std::printf("%s\n", pretty_json(boost::json::parse(json)).c_str());
  } else {
    write_unescaped(stdout, format == "markdown"
                                ? plan::answer_markdown(answer)
                                : plan::answer_text(answer, TextStyle::of_standard_output().color));
  }
}

Status run(const Invocation& typed) {
  Invocation call = typed;
  std::string form = call.words.empty() ? "" : call.words[0];
  if (form == "drain" || form == "lose" || form == "delete" || form == "undo") {
    call.words.erase(call.words.begin());
  } else if (has_manifests(call)) {
    if (form == "apply") call.words.erase(call.words.begin());
    form = compose::names_compose_file(call.options) ? kCompose : "-f";
  } else {
    return Error(Code::kBadRequest,
                 "name a change: -f FILE, drain NODE, lose NODE, delete OBJECT or undo REVISION");
  }
  if (Status s = check_options(call, form); !s) return s;
  auto question = question_named(call, form);
  if (!question) return question.error();
  auto session = open_planning_session(call);
  if (!session) return session.error();
  call.cluster_kinds->kinds = std::make_unique<schema::Registry>((*session)->kinds());
  auto manifests = has_manifests(call) && form != kCompose ? manifests_to_apply(call, "plan")
                                                           : std::vector<Manifest>();
  if (!manifests) return manifests.error();
  bool is_release = call.options.given("release");
  Status added = is_release     ? Status()
                 : form == "-f" ? add_applies(steps_of(**session, call, *manifests), &*question)
                 : form == kCompose
                     ? add_applies(compose::planned_steps(call, **session), &*question)
                 : form == "delete" ? add_deletions(**session, call, *manifests, &*question)
                                    : Status();
  if (form == "undo" && question->revision == 0)
    added = find_last_change(**session, call, &*question);
  if (!added) return added;
  auto claims =
      call.options.flag("volumes") ? measure_claims(**session, question->node) : NodeClaims();
  if (!claims) return claims.error();
  question->drain.moves = claims->moves;
  std::string json;
  auto answer = is_release ? plan_release(**session, call, *manifests, &json)
                           : ask_for_plan(**session, call, *question, &json);
  if (!answer) return answer.error();
  if (!claims->moves.empty()) {
    add_sizes(*claims, &*answer);
    json = boost::json::serialize(plan::answer_json(*answer));
  }
  name_sources(*manifests, &*answer);
  for (plan::Change& change : answer->changes) change.by_compose = form == kCompose;
  print(call, *answer, json);
  typed.exit_code = exit_code_of(call, *answer);
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "plan",
    .group = VerbGroup::kObjects,
    .summary = "Show what a change would cause, without making it",
    .usage = {"plan -f FILE", "plan --release NAME -f FILE", "plan drain NODE", "plan lose NODE",
              "plan lose --each", "plan delete KIND NAME…", "plan delete KIND/NAME…",
              "plan undo REVISION|last"},
    .details =
        "Makes the change in a copy of the cluster, and runs the store's rules, the scheduler and "
        "the controllers there until they rest. It starts no container and changes nothing. You "
        "need the permissions for the change itself; for `lose`, those for a drain.\n\n"
        "It takes the options of `kubus apply`. With --guard it also rehearses the guard's "
        "restarts, but watches and reverts nothing.\n\n"
        "Exits with 3 if a Problem would or may open and last or get worse, an Ingress or "
        "HTTPRoute would stop working, a workload's next Pod would be refused or a drain would be "
        "blocked. Exits with 1 "
        "if the change would be refused or the plan fails.",
    .examples = {{"kubus plan -f shop/"},
                 {"kubus plan -f compose.yaml", "rehearse `kubus compose up`"},
                 {"helm template shop ./chart | kubus plan --release shop -f - -o markdown"},
                 {"kubus plan drain n1 --ignore-daemonsets"},
                 {"kubus plan lose --each", "can any one machine fail?"},
                 {"kubus plan delete configmap/settings -n shop"},
                 {"kubus plan undo 1200"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
    .subcommands = {{"drain", "Show what draining a node would cause",
                     "ignore-daemonsets force delete-emptydir-data volumes pod-selector"},
                    {"lose", "Show what the failure of a machine would cause", "each"},
                    {"delete",
                     "Show what deleting objects would cause",
                     "cascade",
                     "",
                     {{"filename", "The objects of this file, folder or URL"},
                      {"recursive", "Also read the folders within a folder of -f"},
                      {"kustomize", "The objects of this kustomization"},
                      {"selector", "The objects with these labels"},
                      {"all", "All objects of the kind"}}},
                    {"undo", "Show what an undo would cause"}},
    .shared_options = "file namespace output strict",
};

}  // namespace kubus::cli::verb_plan
