#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <cstdio>
#include <map>

#include "cli/objects/resources.h"
#include "cli/output/safe_output.h"
#include "cli/output/terminal.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/inquiry/event_text.h"
#include "services/common/undo/plan.h"

namespace kubus::cli::verb_undo {
namespace {

// Status changes invalidate the plan; then it is made again.
constexpr int kMaxAttempts = 10;
constexpr size_t kMaxShown = 12;

void declare(Options* options) {
  options->flag("yes,y", "Undo the request; without it only show the plan");
  options->flag("all", "Show all consequences that need no step, and each change of an Event");
}

void print_step(const UndoStep& step) {
  std::string name = display_name(*step.key.kind, step.key.name);
  if (!step.key.ns.empty()) name += " -n " + step.key.ns;
  switch (step.action) {
    case UndoStep::Action::kPatch:
      std::printf("~ %s\n", name.c_str());
      write_unescaped(stdout, unified(step.changes, Terminal::is_terminal(STDOUT_FILENO)));
      break;
    case UndoStep::Action::kCreate:
      std::printf("+ %s%s%s\n", name.c_str(), step.lost ? ": " : "", step.note.c_str());
      break;
    case UndoStep::Action::kDelete:
      std::printf("- %s\n", name.c_str());
      break;
    case UndoStep::Action::kNothing:
      std::printf("  %s: %s\n", name.c_str(), step.note.c_str());
      break;
  }
  for (const std::string& path : step.conflicts)
    std::printf("  ! %s was changed since\n", printable(path).c_str());
}

// Prints a line for each object: why it needs no step, and how many changes it had.
void print_consequences(const std::vector<Consequence>& consequences, bool all) {
  std::vector<std::pair<std::string, size_t>> lines;
  std::map<std::string, size_t> known;
  for (const Consequence& f : consequences) {
    std::string line = target_of(f.event) + ": " + f.handling;
    auto [at, is_new] = known.emplace(line, lines.size());
    if (is_new) lines.emplace_back(line, 0);
    ++lines[at->second].second;
  }
  for (size_t i = 0; i < lines.size(); ++i) {
    if (!all && i == kMaxShown) {
      std::printf("  … and %zu more (--all)\n", lines.size() - i);
      return;
    }
    std::string times =
        lines[i].second == 1 ? "" : "  (" + std::to_string(lines[i].second) + " changes)";
    std::printf("  %s%s\n", lines[i].first.c_str(), times.c_str());
  }
}

// The request that ends a Namespace can delete hundreds of Events.
void print_request(const Events& request, bool all) {
  auto is_event = [](const kit::EventView& e) { return text_of(e->resource()) == "events"; };
  auto events = static_cast<size_t>(std::count_if(request.begin(), request.end(), is_event));
  bool folds = !all && events > 1;
  for (const kit::EventView& e : request) {
    if (!folds || !is_event(e)) std::printf("%s\n", event_line(e).c_str());
  }
  if (folds) std::printf("  … %zu changes of Events (--all)\n", events);
}

void print_plan(const UndoPlan& plan, bool consequences, bool all) {
  std::printf("changes of the request:\n");
  print_request(plan.request, all);
  std::printf("to undo them:\n");
  for (const UndoStep& step : plan.steps) print_step(step);
  if (plan.consequences.empty() || !consequences) return;
  std::printf("consequences that need no step:\n");
  print_consequences(plan.consequences, all);
}

Error conflict_of(const UndoPlan& plan) {
  std::string out;
  for (const UndoStep& step : plan.steps) {
    for (const std::string& path : step.conflicts) {
      out += (out.empty() ? "" : ", ") + display_name(*step.key.kind, step.key.name) + " " + path;
    }
  }
  return Error(Code::kConflict, "these fields were changed since, so nothing was undone: " + out);
}

// Names the causes of the request, which may be what the user wants to undo.
std::string causes_text(const UndoPlan& plan) {
  std::string out;
  for (const kit::EventView& e : plan.request) {
    if (!e->cause() || !e->cause()->revisions()) continue;
    for (uint64_t r : *e->cause()->revisions()) out += (out.empty() ? "" : " ") + std::to_string(r);
    if (!out.empty()) break;
  }
  return out.empty() ? "" : "; the request was caused by " + out;
}

Result<kit::Answer> send(Session& session, const UndoPlan& plan, uint64_t revision, bool dry_run) {
  auto request = request_of(plan, revision);
  if (!request) return request.error();
  request->dry_run = dry_run;
  return session.call(*std::move(request));
}

bool has_steps(const UndoPlan& plan) {
  for (const UndoStep& step : plan.steps) {
    if (step.action != UndoStep::Action::kNothing) return true;
  }
  return false;
}

// Returns kConflict naming what the plan can't restore, if there is any.
Status check_complete(const UndoPlan& plan, const std::string& outcome) {
  std::string lost;
  for (const UndoStep& step : plan.steps) {
    if (step.lost) lost += "\n  " + display_name(*step.key.kind, step.key.name) + ": " + step.note;
  }
  if (lost.empty()) return {};
  return Error(Code::kConflict, outcome + ":" + lost);
}

Status execute(Session& session, UndoPlan plan, uint64_t revision, bool dry_run) {
  for (int attempt = 1;; ++attempt) {
    auto answer = send(session, plan, revision, dry_run);
    if (answer && dry_run) return {};
    if (answer) {
      size_t last = answer->reply().outcomes() ? answer->reply().outcomes()->size() - 1 : 0;
      std::string done = "undone at revision " + std::to_string(answer->outcome(last).revision());
      if (Status s = check_complete(plan, "only a part was " + done); !s) return s;
      std::printf("%s\n", done.c_str());
      return {};
    }
    bool outdated = answer.error().code == Code::kConflict ||
                    answer.error().code == Code::kNotFound ||
                    answer.error().code == Code::kAlreadyExists;
    if (!outdated || attempt == kMaxAttempts) return answer.error();
    auto again = plan_undo(session, revision);
    if (!again) return again.error();
    if (again->conflicts) return conflict_of(*again);
    if (!has_steps(*again)) return answer.error();
    plan = *std::move(again);
  }
}

Status run(const Invocation& call) {
  uint64_t revision = 0;
  std::string word = call.words.size() == 1 ? call.words[0] : "";
  auto [end, code] = std::from_chars(word.data(), word.data() + word.size(), revision);
  if (code != std::errc() || end != word.data() + word.size() || revision == 0)
    return Error(Code::kBadRequest, "name one revision, as in `kubus undo 1200`");
  auto session = open_session(call);
  if (!session) return session.error();
  auto plan = plan_undo(**session, revision);
  if (!plan) return plan.error();
  bool yes = call.options.flag("yes"), all = call.options.flag("all");
  print_plan(*plan, !yes || all, all);
  if (plan->conflicts) return conflict_of(*plan);
  if (!has_steps(*plan)) {
    if (Status s = check_complete(*plan, "nothing was undone"); !s) return s;
    std::printf("there is nothing to undo%s\n", causes_text(*plan).c_str());
    return {};
  }
  if (Status s = execute(**session, *std::move(plan), revision, !yes); !s) return s;
  if (!yes) std::printf("nothing was changed; --yes executes the plan\n");
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "undo",
    .group = VerbGroup::kHistory,
    .summary = "Undo the changes of one request",
    .usage = {"undo REVISION [--yes]"},
    .details =
        "Reverts all changes of the request that made this revision, in one atomic request. "
        "Changes nothing if somebody changed the same fields since. A deleted Namespace returns "
        "with its content, and a deleted workload with its rollout history. "
        "If something can't return, such as the data of a deleted volume, restores the rest, names "
        "it and exits with 1.",
    .examples = {{"kubus undo 1200", "shows the plan"}, {"kubus undo 1200 --yes"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_undo
