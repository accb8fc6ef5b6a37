#include "services/history/undo/undo.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <charconv>
#include <cstdio>

#include "cli/compose/summary.h"
#include "cli/history/arguments.h"
#include "cli/history/named_release.h"
#include "cli/objects/changes.h"
#include "cli/objects/resources.h"
#include "cli/output/pretty_json.h"
#include "cli/output/safe_output.h"
#include "cli/output/style.h"
#include "cli/volumes/reverting.h"
#include "schemas/lib/base/words.h"
#include "services/history/undo/authorship.h"

namespace kubus::cli::verb_undo {
namespace {

void declare(Options* options) {
  options->flag("yes,y", "Undo the change; without it only show the plan");
  options->text("namespace,n", "NAME", "Namespace of the object; limits `last` and --by if given",
                "default");
  options->flag("all-namespaces,A",
                "`last` and --by search all namespaces, also if the context has one");
  options->text("release", "RELEASE", "Undo this release, named by its number or its commit");
  options->text("by", "NAME",
                "Undo all changes by this person or program, named as Kubus prints it");
  options->text("since", "POINT", "With --by: the changes after this revision, time or age");
  options->text("until", "POINT", "With --by: the changes up to this point (default: now)");
  options->flag("with-data", "Also return the claims to their snapshots from before the change");
  options->flag("one-request", "Undo only this request, not the others of the same command");
  options->flag("all", "Show every step, field and change, and the consequences that need no step");
  options->text("output,o", "FORMAT", "text or json", "text");
}

// What the arguments name: a revision, an object, or neither for `last`, --by and --release.
struct Target {
  uint64_t revision = 0;
  ObjectKey key;
};

Status check_by(const Invocation& call) {
  if (call.options.text("by").empty() || call.options.text("since").empty())
    return Error(Code::kBadRequest,
                 "give both --by and --since, as in `kubus undo --by ann --since -1h`");
  if (!call.words.empty() || call.options.flag("one-request"))
    return Error(Code::kBadRequest,
                 "--by can't be combined with a revision, an object, `last` or --one-request");
  return {};
}

Result<Target> target_named(const Invocation& call) {
  Target out;
  if (call.options.flag("with-data") &&
      (call.options.given("by") || call.options.flag("one-request")))
    return Error(Code::kBadRequest,
                 "--with-data undoes one entire command, so it excludes --by and --one-request");
  if (call.options.given("release")) {
    auto given = [&](const char* option) { return call.options.given(option); };
    if (call.options.text("release").empty() || !call.words.empty() ||
        std::ranges::any_of(std::array{"by", "since", "until", "one-request"}, given))
      return Error(Code::kBadRequest,
                   "name only the release, as in `kubus undo --release 3f2a9c1`");
    return out;
  }
  if (call.options.given("by") || call.options.given("since") || call.options.given("until")) {
    if (Status s = check_by(call); !s) return s.error();
    return out;
  }
  std::string word = call.words.size() == 1 ? call.words[0] : "";
  if (word == "last") return out;
  auto [end, code] = std::from_chars(word.data(), word.data() + word.size(), out.revision);
  if (code == std::errc() && end == word.data() + word.size() && out.revision != 0) return out;
  if (call.words.size() != 2 && word.find('/') == std::string::npos) {
    return Error(Code::kBadRequest,
                 "name one revision, an object or `last`, as in `kubus undo 1200` or `kubus undo "
                 "deployment/shop`");
  }
  auto key = one_object(call, "undo");
  if (!key) return key.error();
  return Target{0, *std::move(key)};
}

Result<uint64_t> revision_of_release(Session& session, const Invocation& call) {
  const std::string& name = call.options.text("release");
  auto found = find_releases(session, {.ns = searched_namespace(call)}, name);
  if (!found) return found.error();
  if (found->items.size() > 1) {
    return Error(Code::kBadRequest, fmt::format("several releases have the commit {0}; give one of "
                                                "the numbers that `kubus releases {0}` shows",
                                                name));
  }
  auto revision = releases::revision_to_undo(found->items.front());
  if (revision) return revision;
  return Error(Code::kBadRequest,
               fmt::format("release {} can't be undone: {}", name, revision.error().message));
}

Result<uint64_t> revision_to_undo(Session& session, const Invocation& call, const Target& target) {
  if (call.options.given("release")) return revision_of_release(session, call);
  if (target.revision != 0) return target.revision;
  if (target.key.kind != nullptr) return last_change_by_person(session, target.key);
  return last_change_by_person_in(session, searched_namespace(call));
}

Result<UndoPlan> plan_with_data(Session& session, uint64_t revision, bool is_last) {
  const auto command = revision_behind_guard(session, revision);
  if (!command) return command.error();
  auto plan = plan_undo(session, *command);
  if (!plan) return plan;
  if (Status s = add_reverts(session, is_last, &*plan); !s) return s.error();
  return plan;
}

// `send` doesn't renew a plan with files, which even a status outdates.
Status send_plan(Session& session, Status (*send)(Source&, UndoPlan*), UndoPlan* plan) {
  if (plan->files.empty() || plan->conflicts) return send(session, plan);
  return retry_on_conflict([&]() -> Status {
    // Searching the files takes time, so the objects are read again afterwards.
    if (Status s = renew_steps(session, plan); !s) return s;
    return send(session, plan);
  });
}

Status await_reverts(Session& session, const UndoPlan& plan, FILE* out) {
  for (const UndoStep& step : plan.steps) {
    if (!plan.undone_at || step.key.kind->builtin_resource() != "volumereverts") continue;
    Status s = await_revert(session, step.key, Deadline(session, {}), out);
    if (s) continue;
    if (s.error().code == Code::kConflict)
      s.error().message +=
          fmt::format("\n  To try again: kubus undo {} --with-data", plan.revision);
    return Error(s.error().code, "the objects were undone; " + s.error().message);
  }
  return {};
}

Result<UndoPlan> plan_for(Session& session, const Invocation& call, const Target& target) {
  if (call.options.given("by")) {
    PrintedNotes notes;
    auto changes = changes_by(session,
                              {call.options.text("by"),
                               searched_namespace(call),
                               {"--since", call.options.text("since")},
                               {"--until", call.options.text("until")}},
                              &notes.lines);
    if (!changes) return changes.error();
    return plan_undo_all(session, *std::move(changes));
  }
  auto revision = revision_to_undo(session, call, target);
  if (!revision) return revision.error();
  if (call.options.flag("with-data"))
    return plan_with_data(session, *revision, call.words.size() == 1 && call.words[0] == "last");
  return plan_undo(session, *revision,
                   call.options.flag("one-request") ? UndoScope::kRequest : UndoScope::kCommand);
}

// Names the causes of the request, which may be what the user wants to undo.
std::string causes_text(const UndoPlan& plan) {
  for (const kit::EventView& e : plan.request) {
    std::vector<uint64_t> causes = causes_of(e);
    if (!causes.empty())
      return fmt::format("; the request was caused by {}", fmt::join(causes, " "));
  }
  return "";
}

// With revisions: `last` and an age can mean other changes by then.
std::string command_for(const UndoPlan& plan, const Invocation& call) {
  if (plan.scope == UndoScope::kAuthor) {
    std::string ns = searched_namespace(call);
    return fmt::format(
        "`kubus undo --by {} --since {} --until {} {}{} --yes`", for_shell(call.options.text("by")),
        plan.request.front().revision().value() - 1, plan.revision, ns.empty() ? "-A" : "-n ", ns);
  }
  if (!plan.files.empty()) return fmt::format("`kubus undo {} --with-data --yes`", plan.revision);
  return fmt::format("`kubus undo {}{} --yes`", plan.revision,
                     plan.scope == UndoScope::kRequest ? " --one-request" : "");
}

// Returns the last line of the output, or the error for a result that is incomplete.
Result<std::string> conclusion(const UndoPlan& plan, const Status& sent, const Invocation& call) {
  if (!sent && !plan.undone_at) return sent.error();
  if (!sent) {
    return Error(sent.error().code,
                 fmt::format("only a part was undone: {}; {} continues with the rest",
                             sent.error().message, command_for(plan, call)));
  }
  std::string done, incomplete;
  if (plan.undone_at) {
    done = fmt::format("undone at revision {}", plan.undone_at.value());
    incomplete = fmt::format("only a part was {}; this didn't return", done);
  } else if (!call.options.flag("yes") && has_steps(plan)) {
    done = fmt::format("nothing was changed; {} executes the plan", command_for(plan, call));
    incomplete = fmt::format("{}, but this won't return", done);
  } else {
    done = fmt::format("there is nothing to undo{}", causes_text(plan));
    incomplete = "nothing was undone";
  }
  if (Status s = check_complete(plan, incomplete); !s) return s.error();
  return done;
}

Status run(const Invocation& call) {
  const std::string& format = call.options.text("output");
  if (format != "text" && format != "json")
    return Error(Code::kBadRequest,
                 fmt::format("--output must be text or json, not \"{}\"", format));
  auto target = target_named(call);
  if (!target) return target.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto plan = plan_for(**session, call, *target);
  if (!plan) return plan.error();
  bool yes = call.options.flag("yes");
  Status sent = yes ? Status() : send_plan(**session, dry_run_undo, &*plan);
  if (format == "text") {
    UndoStyle style{.all = call.options.flag("all"),
                    .color = TextStyle::of_standard_output().color,
                    .now_ns = (*session)->now_ns()};
    if (!plan->files.empty() && !style.all) style.summary = compose::parts_of_changes;
    write_unescaped(stdout, undo_text(*plan, style));
    fmt::print("{}", hint_at_data(**session, *plan));
    std::fflush(stdout);
  }
  if (yes) sent = send_plan(**session, execute_undo, &*plan);
  auto line = conclusion(*plan, sent, call);
  if (Status s = await_reverts(**session, *plan, format == "text" ? stdout : stderr); !s)
    line = s.error();
  if (format == "json") {
    boost::json::object out = undo_json(*plan);
    out["complete"] = line.ok();
    std::printf("%s\n", pretty_json(out).c_str());
  } else if (line) {
    std::printf("%s\n", line->c_str());
  }
  return line ? Status() : Status(line.error());
}

}  // namespace

extern const Verb kVerb{
    .name = "undo",
    .group = VerbGroup::kHistory,
    .summary = "Undo a change",
    .usage = {"undo REVISION [--yes]", "undo KIND/NAME [--yes]", "undo last [--yes]",
              "undo --release RELEASE|COMMIT [--yes]", "undo --by NAME --since POINT [--yes]"},
    .details =
        "Reverts all changes of the command that made this revision, such as one `kubus apply` or "
        "`kubectl delete -f`. An object or `last` selects the latest change by a person, which can "
        "be an undo; for a program, its own latest change. Changes nothing if somebody changed the "
        "same fields since, or if somebody else has edited an object that would be deleted. A "
        "deleted "
        "Namespace "
        "returns with its content, and another object with its dependents and rollout history. "
        "Values of Secrets are restored, but never shown.\n\n"
        "--with-data also returns the application's claims to the snapshots that `compose up` or a "
        "guarded command took first, and sets their present files aside. If a Guard has reverted "
        "the "
        "command, `last` still means the command.\n\n"
        "--by reverts up to 5,000 changes of one person or program together, and keeps what others "
        "changed meanwhile.\n\n"
        "If something can't return, such as the data of a deleted volume or an object that you may "
        "not write, restores the rest, names it and exits with 1; so does the plan. Up to 512 "
        "objects and 2 MiB are one atomic request. If a larger undo is interrupted, undo the same "
        "revision again to continue.",
    .examples = {{"kubus undo last", "shows the plan"},
                 {"kubus undo deployment/shop --yes"},
                 {"kubus undo last --with-data --yes", "also reverts a migration"},
                 {"kubus undo 1200 --yes"},
                 {"kubus undo --release 3f2a9c1 --yes"},
                 {"kubus undo --by serviceaccount:ci:deployer --since -1h"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_undo
