#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "bus/kit/informer.h"
#include "cli/history/arguments.h"
#include "cli/objects/bare_names.h"
#include "cli/objects/printer.h"
#include "cli/objects/sorting.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli::verb_get {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_output_option(options);
  add_at_option(options);
  options->flag("watch,w", "Also print each object when it changes, until Ctrl-C");
  options->flag("show-labels", "Add a column with the labels");
  options->flag("no-headers", "Print a table without its heading");
  options->text("sort-by", "JSONPATH", "Sort by this field, as in .metadata.creationTimestamp");
}

Result<std::vector<Object>> read_all(Session& session, const Invocation& call,
                                     const std::vector<Selection>& selections, Revision at) {
  std::vector<Object> out;
  for (const Selection& s : selections) {
    auto objects = read_objects(session, s, call.options.text("selector"),
                                call.options.text("field-selector"), at);
    if (!objects) return objects.error();
    out.insert(out.end(), objects->begin(), objects->end());
  }
  if (call.options.text("sort-by").empty()) return out;
  auto field = parse_sort_field(call.options.text("sort-by"));
  if (!field) return field.error();
  auto found = sort_objects(*field, &out);
  if (!found) return found.error();
  if (!*found) std::fputs("Warning: no object has the field of --sort-by\n", stderr);
  return out;
}

// Prints the objects, and then each one that changes or is deleted.
Status watch(Session& session, const Invocation& call, const Selection& s, ObjectPrinter& printer) {
  kit::InformerOptions options;
  options.kind = s.kind;
  options.ns = s.ns;
  if (s.names.empty()) {
    options.label_selector = call.options.text("selector");
    options.field_selector = call.options.text("field-selector");
  }
  kit::Informer informer(session.host().ports(), session.client(), std::move(options));
  Status status;
  bool listed = false;
  auto print = [&](std::vector<Object> objects) {
    std::erase_if(objects, [&](const Object& o) {
      return !s.names.empty() && std::ranges::count(s.names, o.name()) == 0;
    });
    int64_t now = session.now_ns() / kNanosPerSecond;
    if (printer.is_table()) status = printer.print(objects, false, now);
    for (size_t i = 0; !printer.is_table() && status && i < objects.size(); ++i)
      status = printer.print({objects[i]}, true, now);
    std::fflush(stdout);
  };
  informer.on_synced([&] {
    if (std::exchange(listed, true)) return;
    std::vector<Object> objects;
    for (const auto& [key, object] : informer.all()) objects.push_back(object);
    print(std::move(objects));
  });
  informer.on_change([&](const kit::Informer::Change& change) {
    if (!listed || !status) return;
    auto last = !change.now && change.event != nullptr ? change.event->object() : std::nullopt;
    print({change.now ? change.now : last.value_or(change.before)});
  });
  informer.start();
  session.run_until([&] { return !status || std::ferror(stdout) != 0; });
  return status;
}

Status run(const Invocation& call) {
  auto selections = selections_or_namesakes(call, Namesakes::kAll);
  if (!selections) return selections.error();
  const Selection& first = selections->front();
  bool all_namespaces = call.options.flag("all-namespaces"), follow = call.options.flag("watch");
  bool has_category = first.names.empty() && selections->size() > split(call.words[0], ',').size();
  bool was_looked_up = first.names == call.words;
  bool with_headers = !call.options.flag("no-headers");
  // Without headings, nothing else tells the kinds apart.
  bool with_kind = has_category || was_looked_up ||
                   (!with_headers && std::ranges::any_of(*selections, [&](const Selection& s) {
                     return *s.kind != *first.kind;
                   }));
  auto printer = ObjectPrinter::create(
      call.options.text("output"),
      {all_namespaces, with_kind, call.options.flag("show-labels"), with_headers});
  if (!printer) return printer.error();
  if (call.options.flag("show-labels") && !printer->is_table())
    return Error(Code::kBadRequest, "--show-labels needs a table: -o table or -o wide");
  if (follow && call.options.has("sort-by")) std::fputs("Warning: -w ignores --sort-by\n", stderr);
  if (follow && (selections->size() > 1 || !first.kind->stored))
    return Error(Code::kBadRequest, "-w follows one kind; `kubus events -f` follows several");
  if (follow && (call.options.has("at") || call.options.has("file")))
    return Error(Code::kBadRequest, "-w can't be combined with --at or --file; use `kubus replay`");
  if (first.kind->custom && first.kind->custom->gone && !call.options.has("at")) {
    return Error(Code::kNotFound,
                 fmt::format("there is no kind {}: its definition was deleted; --at shows its past",
                             first.kind->qualified_resource()));
  }
  auto session = open_session(call);
  if (!session) return session.error();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  // Also with -w: an informer would retry a refused request for ever.
  auto objects = read_all(**session, call, *selections, at->revision);
  if (!objects) return objects.error();
  if (follow) return watch(**session, call, first, *printer);
  if (objects->empty() && printer->is_table()) {
    bool in_one = !all_namespaces && std::ranges::any_of(*selections, [](const Selection& s) {
      return s.kind->namespaced;
    });
    std::string in = in_one ? " in namespace " + call.options.text("namespace") : "";
    std::fprintf(stderr, "nothing found%s\n", in.c_str());
  }
  bool single = selections->size() == 1 && first.names.size() == 1;
  return printer->print(*objects, single, at->time_ns / kNanosPerSecond);
}

}  // namespace

extern const Verb kVerb{
    .name = "get",
    .group = VerbGroup::kObjects,
    .summary = "Show objects, as they are or as they were",
    .usage = {"get KIND[,KIND] [NAME…] [options]", "get KIND/NAME… [options]"},
    .examples = {{"kubus get pods -o wide"},
                 {"kubus get pods,services -A -l app=web"},
                 {"kubus get all -n shop", "workloads and Services"},
                 {"kubus get pods -w"},
                 {"kubus get pods --sort-by .status.startTime --show-labels"},
                 {"kubus get pods -o jsonpath='{.items[*].status.podIP}'"},
                 {"kubus get pod/web -o yaml --at -10m", "ten minutes ago"},
                 {"kubus get configmaps --at 1200", "at revision 1200"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_get
