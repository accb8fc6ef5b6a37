#include <fmt/format.h>
#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <map>

#include "bus/actors.h"
#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "cli/output/style.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/object_history.h"
#include "services/history/inquiry/people.h"

namespace kubus::cli::verb_blame {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  add_at_option(options);
  options->text("field", "PATH", "Only this field and the fields in it, as in spec.template");
  options->text("output,o", "FORMAT", "table or json (an object per line)", "table");
}

std::string why(const kit::EventView& e) {
  std::string out;
  for (uint64_t cause : causes_of(e)) out += (out.empty() ? "" : " ") + std::to_string(cause);
  return out;
}

std::string author_of_field(const FieldOrigin& origin) {
  if (origin.mutated_by().empty()) return bus::shown_name(author_name(origin.event));
  return fmt::format("{} for {}", printable(origin.mutated_by()),
                     bus::shown_name(author_name(origin.event)));
}

void print_table(const std::vector<FieldOrigin>& origins, int64_t now_ns) {
  std::vector<std::vector<std::string>> rows = {
      {"REVISION", "TIME", "BY", "BECAUSE OF", "FIELD", "VALUE"}};
  for (const FieldOrigin& origin : origins) {
    const auto& [path, value, e] = origin;
    rows.push_back({std::to_string(e.revision().value()), short_time(e->time(), now_ns),
                    author_of_field(origin), why(e), path, json::serialize(value)});
  }
  std::string table = align(rows);
  size_t width = TextStyle::of_standard_output().width;
  auto fits = [&](const std::string& line) { return width == 0 || columns_of(line) <= width; };
  if (std::ranges::all_of(split(table, '\n'), fits)) return void(std::printf("%s", table.c_str()));
  // Too wide for the terminal: each change gets a heading, with its fields below it.
  std::map<std::pair<uint64_t, std::string_view>, std::vector<const FieldOrigin*>> by_change;
  for (const FieldOrigin& origin : origins)
    by_change[{origin.event->revision(), origin.mutated_by()}].push_back(&origin);
  for (const auto& [change, fields] : by_change) {
    const kit::EventView& e = fields.front()->event;
    std::string head = fmt::format("{:>6}  {}  {}{}{}", change.first, short_time(e->time(), now_ns),
                                   author_of_field(*fields.front()),
                                   why(e).empty() ? "" : "  because of ", why(e));
    std::printf("%s\n", shortened(head, width).c_str());
    for (const FieldOrigin* f : fields) {
      std::string path = fmt::format("        {}:", printable(f->path));
      std::string value = printable(json::serialize(f->value)),
                  line = fmt::format("{} {}", path, value);
      if (!fits(line))
        line = fmt::format("{}\n{}", shortened(path, width),
                           shortened(fmt::format("          {}", value), width));
      std::printf("%s\n", line.c_str());
    }
  }
}

Status run(const Invocation& call) {
  std::string output = call.options.text("output");
  if (output != "table" && output != "json")
    return Error(Code::kBadRequest, "-o must be table or json");
  auto key = one_object(call, "blame");
  if (!key) return key.error();
  if (Status s = require_content(*key->kind); !s) return s;
  auto session = open_session(call);
  if (!session) return session.error();
  PrintedNotes notes;
  inquiry::LongReach all(**session);
  auto at = resolve_point(all, {"--at", call.options.text("at")}, {}, &notes.lines);
  if (!at) return at.error();
  auto origins =
      origins_of(**session, *key, at->revision, call.options.text("field"), &notes.lines);
  if (!origins) return origins.error();
  if (output == "table") {
    print_table(*origins, (*session)->host().ports().clock.wall_ns());
    return {};
  }
  for (const FieldOrigin& origin : *origins)
    std::printf("%s\n", json::serialize(origin_json(origin)).c_str());
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "blame",
    .group = VerbGroup::kHistory,
    .summary = "Show who last set each field of an object",
    .usage = {"blame KIND/NAME [options]"},
    .details =
        "Not for Secrets, whose content is in no event: `kubus history secret/NAME` shows who "
        "changed which keys.",
    .examples = {{"kubus blame deployment/shop"},
                 {"kubus blame deployment/shop --field spec.template --at -1h"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_blame
