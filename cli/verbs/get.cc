#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "services/common/inquiry/object_reads.h"

namespace kubus::cli::verb_get {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_output_option(options);
  add_at_option(options);
}

Status run(const Invocation& call) {
  auto output = output_of(call);
  if (!output) return output.error();
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  bool all_namespaces = call.options.flag("all-namespaces");
  std::vector<Object> document;
  size_t printed = 0;
  for (const Selection& s : *selections) {
    auto objects = read_objects(**session, s, call.options.text("selector"),
                                call.options.text("field-selector"), at->revision);
    if (!objects) return objects.error();
    bool as_table = *output == Output::kTable || *output == Output::kWide;
    if (objects->empty() && as_table) continue;
    if (printed++ && as_table) std::printf("\n");
    if (is_document(*output)) {
      document.insert(document.end(), objects->begin(), objects->end());
    } else {
      print_objects(*s.kind, *objects, *output, all_namespaces && s.kind->namespaced,
                    at->time_ns / kNanosPerSecond);
    }
  }
  bool single = selections->size() == 1 && selections->front().names.size() == 1;
  if (is_document(*output)) print_document(document, *output, single);
  if (printed > 0) return {};
  std::string in = all_namespaces ? "" : " in namespace " + call.options.text("namespace");
  std::fprintf(stderr, "nothing found%s\n", in.c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "get",
    .group = VerbGroup::kObjects,
    .summary = "Show objects, as they are or as they were",
    .usage = {"get KIND[,KIND] [NAME…] [options]", "get KIND/NAME… [options]"},
    .examples = {{"kubus get pods -o wide"},
                 {"kubus get pods,services -A -l app=web"},
                 {"kubus get pod/web -o yaml --at -10m", "ten minutes ago"},
                 {"kubus get configmaps --at 1200", "at revision 1200"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_get
