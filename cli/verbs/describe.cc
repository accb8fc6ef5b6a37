#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/printer.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/inquiry/object_reads.h"

namespace kubus::cli::verb_describe {
namespace {

namespace json = boost::json;

constexpr int64_t kNanosPerSecond = 1'000'000'000;

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_at_option(options);
}

// "terminationGracePeriodSeconds" → "Termination grace period seconds"; "podIP" stays readable as
// "Pod IP".
std::string words_of(std::string_view field) {
  std::string out;
  for (size_t i = 0; i < field.size(); ++i) {
    bool upper = std::isupper(static_cast<unsigned char>(field[i])) != 0;
    bool next_lower =
        i + 1 < field.size() && std::islower(static_cast<unsigned char>(field[i + 1]));
    bool before_lower = i > 0 && std::islower(static_cast<unsigned char>(field[i - 1]));
    if (upper && i > 0 && (before_lower || next_lower)) out += ' ';
    out += upper && next_lower && i > 0 ? static_cast<char>(std::tolower(field[i])) : field[i];
  }
  if (!out.empty()) out[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(out[0])));
  return out;
}

std::string scalar_text(const json::value& v) {
  return v.is_string() ? printable(v.as_string()) : json::serialize(v);
}

void describe_value(const std::string& name, const json::value& value, const std::string& indent);

void describe_members(const json::object& o, const std::string& indent) {
  for (const auto& member : o)
    describe_value(printable(words_of(member.key())), member.value(), indent);
}

void describe_item(const json::value& item, const std::string& indent) {
  if (!item.is_object()) {
    std::printf("%s- %s\n", indent.c_str(), scalar_text(item).c_str());
    return;
  }
  const json::object& o = item.as_object();
  const json::value* name = o.if_contains("name");
  if (!name) name = o.if_contains("type");
  std::printf("%s- %s\n", indent.c_str(), name ? scalar_text(*name).c_str() : "");
  describe_members(o, indent + "    ");
}

void describe_value(const std::string& name, const json::value& value, const std::string& indent) {
  if (value.is_null() || (value.is_object() && value.as_object().empty()) ||
      (value.is_array() && value.as_array().empty())) {
    return;
  }
  if (value.is_object()) {
    std::printf("%s%s:\n", indent.c_str(), name.c_str());
    describe_members(value.as_object(), indent + "  ");
  } else if (value.is_array()) {
    std::printf("%s%s:\n", indent.c_str(), name.c_str());
    for (const json::value& item : value.as_array()) describe_item(item, indent + "  ");
  } else {
    std::printf("%s%s: %s\n", indent.c_str(), name.c_str(), scalar_text(value).c_str());
  }
}

// Removes the values of a Secret, also kubectl's copy of them. Returns their sizes by key.
json::object take_values(json::object* secret) {
  json::object sizes;
  if (const json::value* data = secret->if_contains("data")) {
    for (const auto& [key, value] : data->as_object()) {
      auto bytes = codec::from_base64(value.as_string());
      sizes[key] = std::to_string(bytes ? bytes->size() : 0) + " bytes";
    }
  }
  secret->stable_erase("data");
  json::value* metadata = secret->if_contains("metadata");
  if (json::value* notes = metadata ? metadata->as_object().if_contains("annotations") : nullptr)
    notes->as_object().stable_erase("kubectl.kubernetes.io/last-applied-configuration");
  return sizes;
}

void describe(const Object& object) {
  json::object o = codec::to_value(object.kind(), object.bytes()).as_object();
  std::printf("Name: %s\n", printable(object.name()).c_str());
  if (!object.ns().empty()) std::printf("Namespace: %s\n", std::string(object.ns()).c_str());
  if (json::value* m = o.if_contains("metadata"); m && m->is_object()) {
    for (const char* shown : {"name", "namespace", "managedFields"})
      m->as_object().stable_erase(shown);
  }
  json::object sizes = object.kind().confidential ? take_values(&o) : json::object();
  describe_members(o, "");
  if (!sizes.empty()) std::printf("Data:\n");
  for (const auto& entry : sizes) describe_value(printable(entry.key()), entry.value(), "  ");
}

// Prints the Events about the object at that time, oldest first.
Status describe_events(Session& session, const Object& object, const ReadPoint& at) {
  const auto* kind = &schema::builtin_kind("", "events");
  std::string ns = object.ns().empty() ? "default" : std::string(object.ns());
  auto items = read_objects(session, {kind, ns, {}}, "",
                            "involvedObject.name=" + std::string(object.name()) +
                                ",involvedObject.kind=" + object.kind().kind,
                            at.revision);
  if (!items) return items.error();
  if (items->empty()) {
    std::printf("Events: <none>\n");
    return {};
  }
  std::printf("Events:\n");
  std::sort(items->begin(), items->end(),
            [](const Object& a, const Object& b) { return a.revision() < b.revision(); });
  print_objects(*kind, *items, Output::kTable, false, at.time_ns / kNanosPerSecond);
  return {};
}

Status run(const Invocation& call) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  bool first = true;
  for (const Selection& s : *selections) {
    auto objects = read_objects(**session, s, call.options.text("selector"),
                                call.options.text("field-selector"), at->revision);
    if (!objects) return objects.error();
    for (const Object& o : *objects) {
      if (!std::exchange(first, false)) std::printf("\n\n");
      describe(o);
      if (Status e = describe_events(**session, o, *at); !e) return e;
    }
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "describe",
    .group = VerbGroup::kObjects,
    .summary = "Show objects field by field, with their Events",
    .usage = {"describe KIND [NAME…] [options]", "describe KIND/NAME… [options]"},
    .examples = {{"kubus describe pod web"},
                 {"kubus describe nodes"},
                 {"kubus describe pod web --at -1h", "an hour ago"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_describe
