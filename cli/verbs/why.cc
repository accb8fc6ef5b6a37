#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/resources.h"
#include "cli/output/pretty_json.h"
#include "services/common/inquiry/causes.h"

namespace kubus::cli::verb_why {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  add_at_option(options);
  options->text("field", "PATH", "Only changes of this field or fields in it, as in spec.replicas");
  options->text("since", "POINT", "Only changes after this revision or time, or in the last 10m");
  options->text("output,o", "FORMAT", "text, json or dot", "text");
}

Result<CauseTree> tree_of(Session& session, const Invocation& call, const ObjectKey& key) {
  auto at = read_point(session, call);
  if (!at) return at.error();
  auto after = start_after(session, "--since", call.options.text("since"));
  if (!after) return after.error();
  PrintedNotes notes;
  return cause_tree_of(session, key, {*after, at->revision, call.options.text("field")},
                       &notes.lines);
}

Status run(const Invocation& call) {
  std::string output = call.options.text("output");
  if (output != "text" && output != "json" && output != "dot")
    return Error(Code::kBadRequest, "-o must be text, json or dot");
  auto key = one_object(call, "why");
  if (!key) return key.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto tree = tree_of(**session, call, *key);
  if (!tree) return tree.error();
  if (output == "json") {
    std::printf("%s\n", pretty_json(tree->json()).c_str());
  } else {
    std::printf("%s", (output == "dot" ? tree->dot() : tree->text()).c_str());
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "why",
    .group = VerbGroup::kHistory,
    .summary = "Show the causes and effects of an object's changes",
    .usage = {"why KIND/NAME [options]"},
    .examples = {{"kubus why pod/shop-5d8c6d7b9f-x2x7l"},
                 {"kubus why deployment/shop --field spec.template"},
                 {"kubus why pod/web -o dot | dot -Tsvg > why.svg"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_why
