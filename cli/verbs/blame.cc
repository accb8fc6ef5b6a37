#include "services/common/inquiry/blame.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "schemas/bus/event_generated.h"
#include "services/common/inquiry/event_text.h"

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

void print_json(const std::string& path, const json::value& value, const kit::EventView& e) {
  json::object o{{"path", path}, {"value", value}};
  json::object change = event_json(e, false);
  for (const char* key : {"revision", "time", "actor", "user", "source", "cause"}) {
    if (const json::value* v = change.if_contains(key)) o[key] = *v;
  }
  std::printf("%s\n", json::serialize(o).c_str());
}

Status print(const Invocation& call, const Events& events, const std::vector<Fields>& versions) {
  std::string field = call.options.text("field");
  bool as_json = call.options.text("output") == "json";
  std::vector<std::vector<std::string>> rows = {
      {"REVISION", "TIME", "BY", "BECAUSE OF", "FIELD", "VALUE"}};
  size_t found = 0;
  for (const auto& [path, b] : blame(versions)) {
    if (!within(path, field)) continue;
    ++found;
    const kit::EventView& e = events[b.version];
    if (as_json) print_json(path, b.value, e);
    rows.push_back({std::to_string(e.revision().value()), time_text(e), actor_of(e), why(e), path,
                    json::serialize(b.value)});
  }
  if (found == 0) return Error(Code::kNotFound, "the object has no field " + field);
  if (!as_json) std::printf("%s", align(rows).c_str());
  return {};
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
  VersionRange range;
  range.to = at->revision;
  auto events = versions_of(**session, *key, range);
  if (!events) return events.error();
  std::reverse(events->begin(), events->end());
  if (Status s = drop_pruned(&*events); !s) return s;
  std::vector<Fields> versions;
  for (const kit::EventView& e : *events)
    versions.push_back(fields_of(*key->kind->type, value_of(e)));
  std::string name = display_name(*key->kind, key->name);
  if (versions.empty()) return Error(Code::kNotFound, name + " didn't exist then");
  if (versions.back().empty()) {
    return Error(Code::kNotFound, name + " was deleted at revision " +
                                      std::to_string(events->back().revision().value()) +
                                      "; use --at with an earlier one");
  }
  return print(call, *events, versions);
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
