#include <unistd.h>

#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/output/safe_output.h"
#include "cli/output/style.h"
#include "services/history/inquiry/difference.h"

namespace kubus::cli::verb_diff {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  options->text("from", "POINT", "Start: a revision, time or age").require();
  options->text("to", "POINT", "End (default: now)");
  options->flag("with-secrets", "Show the values of Secrets");
  options->text("color", "WHEN", "auto, always or never", "auto");
  options->text("output,o", "FORMAT", "diff, json (an object per line) or name", "diff");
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
  auto selections = selections_of(call);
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

Status run(const Invocation& call) {
  std::string output = call.options.text("output"), color = call.options.text("color");
  if (output != "diff" && output != "json" && output != "name")
    return Error(Code::kBadRequest, "-o must be diff, json or name");
  bool colored = color == "always" || (color == "auto" && TextStyle::of_standard_output().color);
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
    .summary = "Compare the state at two points in time",
    .usage = {"diff --from POINT [--to POINT] [KIND[,KIND] [NAME…]] [options]",
              "diff --from POINT [--to POINT] KIND/NAME… [options]"},
    .examples = {{"kubus diff --from -10m", "the entire cluster"},
                 {"kubus diff --from 1200 --to 1300 deployment/shop"},
                 {"kubus diff --from -1h -n shop -o json"},
                 {"kubus diff --from -1h pods -A -l app=shop"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_diff
