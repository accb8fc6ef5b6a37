#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "schemas/bus/event_generated.h"
#include "services/common/inquiry/event_text.h"
#include "services/common/inquiry/object_history.h"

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

void print_table(const std::vector<FieldOrigin>& origins) {
  std::vector<std::vector<std::string>> rows = {
      {"REVISION", "TIME", "BY", "BECAUSE OF", "FIELD", "VALUE"}};
  for (const auto& [path, value, e] : origins) {
    rows.push_back({std::to_string(e.revision().value()), time_text(e), actor_of(e), why(e), path,
                    json::serialize(value)});
  }
  std::printf("%s", align(rows).c_str());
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
  auto at = read_point(**session, call);
  if (!at) return at.error();
  PrintedNotes notes;
  auto origins =
      origins_of(**session, *key, at->revision, call.options.text("field"), &notes.lines);
  if (!origins) return origins.error();
  if (output == "table") {
    print_table(*origins);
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
    .examples = {{"kubus blame deployment/shop"},
                 {"kubus blame deployment/shop --field spec.template --at -1h"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_blame
