#include <fmt/format.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <cstdio>

#include "cli/apply/dependent_steps.h"
#include "cli/apply/pruning.h"
#include "cli/history/arguments.h"
#include "cli/objects/bare_names.h"
#include "cli/output/safe_output.h"
#include "cli/output/style.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/inquiry/difference.h"
#include "services/history/undo/revert.h"

namespace kubus::cli::verb_diff {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  options->text("from", "POINT", "Start: a revision, time or age");
  options->text("to", "POINT", "End (default: now)");
  options->flag("with-secrets", "Show the values of Secrets");
  options->text("color", "WHEN", "auto, always or never", "auto");
  options->text("output,o", "FORMAT", "diff, json (an object per line) or name", "diff");
  add_file_options(options,
                   "Compare the cluster with these manifests: a file, a folder, a URL or -");
  add_ownership_options(options);
}

// Returns the comparison without its points.
Result<Comparison> comparison_of(const Invocation& call) {
  Comparison out;
  out.labels = call.options.text("selector");
  out.fields = call.options.text("field-selector");
  out.with_secrets = call.options.flag("with-secrets");
  if (call.options.given("namespace") && !call.options.flag("all-namespaces"))
    out.ns = call.options.text("namespace");
  if (call.words.empty()) return out;
  auto selections = selections_or_namesakes(call, Namesakes::kAll);
  if (!selections) return selections.error();
  out.selections = *std::move(selections);
  return out;
}

void print_change(const ObjectChange& change, const std::string& output, bool colored) {
  const Object& o = change.object;
  std::string name = display_name(o.kind(), o.name());
  if (output != "diff") {
    std::printf("%s\n", (output == "json" ? json::serialize(change_json(change)) : name).c_str());
    return;
  }
  std::string in = o.ns().empty() ? "" : " -n " + std::string(o.ns());
  const char* color = !colored             ? ""
                      : change.sign == '-' ? "\x1b[1;31m"
                      : change.sign == '+' ? "\x1b[1;32m"
                                           : "\x1b[1m";
  write_unescaped(stdout, color + (change.sign + (" " + name + in)) +
                              (colored ? "\x1b[0m\n" : "\n") + unified(change.fields, colored));
}

// Returns what applying would change in the fields that users write.
ObjectChange change_of(const ApplyStep& step, const Object& after, bool with_secrets) {
  if (step.prunes) return {'-', step.before, {}};
  auto fields = [](const Object& o) {
    if (!o) return Fields();
    return fields_of(*o.kind().type, user_part_of(codec::to_value(o.kind(), o.bytes())));
  };
  ObjectChange change{step.before ? '~' : '+', after, compare(fields(step.before), fields(after))};
  if (!after.kind().confidential || with_secrets) return change;
  hide_confidential_changes(&change.fields);
  // Tools keep copies of the manifest in annotations.
  for (FieldChange& field : change.fields) {
    if (!field.path.starts_with("metadata.annotations")) continue;
    if (field.before) field.before = "(hidden)";
    if (field.after) field.after = "(hidden, changed)";
  }
  return change;
}

Status compare_manifests(const Invocation& call, const std::string& output, bool colored) {
  Status valid = refuse_options(call, {"from", "to", "file", "field-selector", "all-namespaces"},
                                "can't be combined with -f or -k");
  if (!valid) return valid;
  auto manifests = manifests_to_apply(call, "diff");
  if (!manifests) return manifests.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto steps = steps_of(**session, call, in_order_of_need(*std::move(manifests), **session));
  if (!steps) return steps.error();
  auto outcomes = dry_run_steps(**session, *steps, true);
  std::string refusals;
  bool has_refused_manifest = false;
  for (size_t i = 0; i < steps->size(); ++i) {
    const ApplyStep& step = (*steps)[i];
    // The deletions come last, and apply sends none of them after a refused manifest.
    if (step.prunes && has_refused_manifest) break;
    if (outcomes[i] && !step.prunes && !outcomes[i]->object)
      outcomes[i] = Error(Code::kInternal, "the answer lacks the object");
    if (!outcomes[i]) {
      refusals.append("\n  ").append(refusal_of(step.manifest, outcomes[i].error()).message);
      has_refused_manifest |= !step.prunes;
      continue;
    }
    if (!step.warning.empty()) fmt::print(stderr, "Warning: {}\n", printable(step.warning));
    ObjectChange change = change_of(step, outcomes[i]->object, call.options.flag("with-secrets"));
    if (change.sign == '~' && change.fields.empty()) continue;
    call.exit_code = 1;
    print_change(change, output, colored);
  }
  if (refusals.empty()) return {};
  return Error(Code::kInvalid, "applying would be refused:" + refusals);
}

Status run(const Invocation& call) {
  std::string output = call.options.text("output"), color = call.options.text("color");
  if (output != "diff" && output != "json" && output != "name")
    return Error(Code::kBadRequest, "-o must be diff, json or name");
  bool colored = color == "always" || (color == "auto" && TextStyle::of_standard_output().color);
  if (!files_of(call).empty()) return compare_manifests(call, output, colored);
  if (!call.options.has("from"))
    return Error(Code::kBadRequest,
                 "--from is required, or manifests with -f; see `kubus help diff`");
  Status valid = refuse_options(call,
                                {"recursive", "force-conflicts", "field-manager", "server-side",
                                 "prune", "all", "prune-allowlist"},
                                "needs -f");
  if (!valid) return valid;
  auto comparison = comparison_of(call);
  if (!comparison) return comparison.error();
  auto session = open_session(call);
  if (!session) return session.error();
  PrintedNotes notes;
  Status done = resolve_points(**session, {"--from", call.options.text("from")},
                               {"--to", call.options.text("to")}, &*comparison, &notes.lines);
  if (!done) return done;
  bool differs = false;
  auto print = [&](const ObjectChange& change) {
    differs = true;
    print_change(change, output, colored);
  };
  done = compare_states(**session, *comparison, print, &notes.lines);
  if (done && !differs && output == "diff") std::printf("no difference\n");
  return done;
}

}  // namespace

extern const Verb kVerb{
    .name = "diff",
    .group = VerbGroup::kHistory,
    .summary = "Compare the state at two points in time, or with manifests",
    .usage = {"diff --from POINT [--to POINT] [KIND[,KIND] [NAME…]] [options]",
              "diff --from POINT [--to POINT] KIND/NAME… [options]",
              "diff -f FILE|FOLDER|- [options]"},
    .details =
        "With `-f` or `-k` it shows what `kubus apply` would change, by a dry run. The exit code "
        "is then "
        "0 without differences, 1 with differences, and 2 after an error.",
    .examples = {{"kubus diff --from -10m", "the entire cluster"},
                 {"kubus diff --from 1200 --to 1300 deployment/shop"},
                 {"kubus diff --from -1h -n shop -o json"},
                 {"kubus diff --from -1h pods -A -l app=shop"},
                 {"kubus diff -f manifests/"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_diff
