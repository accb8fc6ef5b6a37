// Schemas of custom kinds: "SCHEMA\nOBJECT\nOLD OBJECT", each in JSON on one line. For a schema
// that a definition may have, pruning and defaults must be stable, a limit of work must not change
// a verdict, and a repeated apply must change nothing.
#include <boost/json.hpp>

#include "schemas/lib/patch/ownership.h"
#include "schemas/lib/structural/structural.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;
namespace json = boost::json;

// Returns null if the definition is refused.
std::shared_ptr<const structural::Schema> accepted(const json::value& schema) {
  json::value definition = json::parse(R"({"metadata":{"name":"as.b.c"},"spec":{"group":"b.c",
      "scope":"Cluster","names":{"plural":"as","kind":"A"},
      "versions":[{"name":"v1","storage":true,"schema":{"openAPIV3Schema":null}}]}})");
  definition.at_pointer("/spec/versions/0/schema/openAPIV3Schema") = schema;
  if (!structural::normalize_definition(definition, nullptr)) return nullptr;
  json::value again = definition;
  KUBUS_CHECK(structural::normalize_definition(again, nullptr).ok());
  KUBUS_CHECK(json::serialize(again) == json::serialize(definition));
  structural::fill_definition_defaults(definition.as_object());
  validation::FieldErrors errors;
  std::vector<std::string> warnings;
  structural::check_definition(definition.as_object(), nullptr, &errors, &warnings);
  if (!errors.empty()) return nullptr;
  return structural::Schema::compile(definition.at_pointer("/spec/versions/0"));
}

bool complete(const structural::Schema& schema, json::value& object) {
  std::vector<codec::Problem> problems;
  if (!object.is_object() || !schema.prune(object, &problems)) return false;
  json::value again = object;
  problems.clear();
  KUBUS_CHECK(schema.prune(again, &problems).ok() && problems.empty() && again == object);
  schema.fill_defaults(object);
  KUBUS_CHECK(!schema.fill_defaults(object));
  return true;
}

void check_apply(const structural::Schema& schema, const json::value& live,
                 const json::value& applied) {
  if (!schema.check_applied(applied)) return;
  schema::KindInfo kind;
  kind.type = &schema.type();
  std::vector<patch::Manager> managers;
  patch::note_update(kind, patch::difference(*kind.type, nullptr, live), {.name = "other"},
                     &managers);
  patch::Manager one{.name = "one", .apply = true};
  auto merged = patch::apply(kind, live, applied, one, true, &managers);
  if (!merged) return;
  auto again = patch::apply(kind, *merged, applied, one, false, &managers);
  KUBUS_CHECK(again && *again == *merged);
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  auto given = codec::parse_json(in.line(), nullptr);
  auto schema = given ? accepted(*given) : nullptr;
  auto object = codec::parse_json(in.line(), nullptr), old = codec::parse_json(in.line(), nullptr);
  if (!schema || !object || !complete(*schema, *object)) return 0;
  bool update = old && complete(*schema, *old);
  structural::Write write{.old = update ? &*old : nullptr, .max_work = 2000};
  validation::FieldErrors quick, thorough;
  bool done = schema->validate(*object, write, &quick);
  write.max_work = 1'000'000;
  schema->validate(*object, write, &thorough);
  KUBUS_CHECK(!done || quick.causes() == thorough.causes());
  if (update) check_apply(*schema, *old, *object);
  return 0;
}
