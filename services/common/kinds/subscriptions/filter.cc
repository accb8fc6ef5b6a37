#include "services/common/kinds/subscriptions/filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::subscriptions {
namespace {

namespace json = boost::json;
using validation::FieldErrors;

constexpr size_t kMaxEntries = 64, kMaxEntryBytes = 512, kMaxSelectorBytes = 4096;
// The store authorizes each kind in each namespace, before every delivery.
constexpr size_t kMaxScopes = 100;

bool equals(const json::value& v, std::string_view text) {
  if (v.is_null()) return text.empty() || text == "0" || text == "false";
  return v.is_string() ? v.get_string() == text : json::serialize(v) == text;
}

bool selects(std::string_view selector, const json::value& element, size_t index) {
  if (selector == "*" || selector == std::to_string(index)) return true;
  size_t is = selector.find('=');
  return is != std::string_view::npos &&
         equals(value_in(element, selector.substr(0, is)), selector.substr(is + 1));
}

bool has_value(const json::value& v, std::string_view path, std::string_view text) {
  field_path::take_dot(&path);
  bool bracket = path.starts_with('[');
  std::string_view rest = path;
  // The last bracket of a condition's path may be left open.
  std::string_view step = bracket ? take_until(&rest, ']').substr(1) : field_path::take_name(&rest);
  if (const json::array* list = v.if_array()) {
    for (size_t i = 0; i < list->size(); ++i) {
      if (bracket && !selects(step, (*list)[i], i)) continue;
      if (has_value((*list)[i], bracket ? rest : path, text)) return true;
    }
    return false;
  }
  if (path.empty()) return equals(v, text);
  // The keys of maps can contain dots.
  if (const json::value* whole = JsonFields(v).find(path)) return has_value(*whole, "", text);
  return has_value(value_in(v, step), rest, text);
}

std::optional<Condition> parse_condition(std::string_view text) {
  size_t is = 0;
  for (bool inside = false; is < text.size() && (inside || text[is] != '='); ++is)
    inside = text[is] == '[' || (inside && text[is] != ']');
  if (is == 0 || is == text.size()) return std::nullopt;
  bool negated = text[is - 1] == '!';
  std::string_view value = text.substr(is + 1);
  if (value.starts_with('=')) value.remove_prefix(1);
  return Condition{std::string(text.substr(0, negated ? is - 1 : is)), std::string(value), negated};
}

// Calls `take` for each text of a list. It returns "" or what is wrong.
void each_entry(const json::object& spec, std::string_view key, FieldErrors* errors,
                const std::function<std::string(const std::string&)>& take) {
  const json::array& list = array_in(spec, key);
  if (list.size() > kMaxEntries)
    return errors->too_many(fmt::format("spec.{}", key), list.size(), kMaxEntries);
  for (size_t i = 0; i < list.size(); ++i) {
    std::string text(list[i].is_string() ? std::string_view(list[i].get_string()) : "");
    if (text.size() > kMaxEntryBytes) {
      errors->too_long(fmt::format("spec.{}[{}]", key, i), kMaxEntryBytes);
    } else if (std::string wrong = text.empty() ? "must not be empty" : take(text);
               !wrong.empty()) {
      errors->invalid(fmt::format("spec.{}[{}]", key, i), list[i], wrong);
    }
  }
}

std::string check_path(const Filter& filter, const std::string& path,
                       const schema::Registry& kinds) {
  kit::EventFilter one;
  one.kinds = filter.events.kinds;
  one.changed = {path};
  Status known = one.check_paths(kinds);
  return known ? "" : known.error().message;
}

void read_scope(const json::object& spec, std::string_view ns, const schema::Registry& kinds,
                FieldErrors* errors, Filter* out) {
  constexpr const char* kAlone = "\"*\" must be the only entry";
  each_entry(spec, "kinds", errors, [&](const std::string& word) -> std::string {
    if (word == "*") return array_in(spec, "kinds").size() == 1 ? "" : kAlone;
    const schema::KindInfo* found = kinds.by_user_word(word);
    if (found == nullptr || !found->stored)
      return "is no kind that can be watched; see `kubectl api-resources --verbs watch`";
    if (std::ranges::count(out->events.kinds, found) == 0) out->events.kinds.push_back(found);
    return "";
  });
  if (array_in(spec, "namespaces").empty()) out->namespaces.emplace_back(ns);
  each_entry(spec, "namespaces", errors, [&](const std::string& name) -> std::string {
    if (name == "*") return array_in(spec, "namespaces").size() == 1 ? "" : kAlone;
    if (std::ranges::count(out->namespaces, name) == 0) out->namespaces.push_back(name);
    return validation::check_dns1123_label(name);
  });
  if (std::ranges::all_of(out->events.kinds, &schema::KindInfo::namespaced))
    out->events.namespaces = out->namespaces;
  if (size_t scopes = out->events.kinds.size() * out->namespaces.size(); scopes > kMaxScopes) {
    errors->forbidden("spec.namespaces",
                      fmt::format("kinds times namespaces can be {} at most, not {}; use \"*\" or "
                                  "several Subscriptions",
                                  kMaxScopes, scopes));
  }
}

// A Problem has a message when it opens and one when it ends. A filter on something that changes in
// between would pass only one of them.
void check_problem_filter(const Filter& filter, FieldErrors* errors) {
  const kit::EventFilter& events = filter.events;
  if (!filter.by.empty() && filter.by != "system" && std::ranges::all_of(events.kinds, is_problem))
    errors->forbidden("spec.by", "only the system opens and resolves Problems");
  if (!events.labels.everything())
    errors->forbidden("spec.labels",
                      "Problems have no labels; select them by the names of their objects");
  if (!events.only.empty() || !events.changed.empty()) return;
  for (size_t i = 0; i < filter.where.size(); ++i) {
    const std::string& path = filter.where[i].path;
    if (path.starts_with("spec.subject.") || path == "metadata.name" ||
        path == "metadata.namespace")
      continue;
    errors->forbidden(fmt::format("spec.where[{}]", i),
                      "this can change while a Problem is open, so its start or end would be "
                      "missed; compare spec.subject, or select only \"created\"");
  }
}

}  // namespace

const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "subscriptions");
  return kKind;
}

bool is_problem(const schema::KindInfo* kind) {
  return kind != nullptr && kind->group == "kubus.io" &&
         (kind->builtin_resource() == "problems" || kind->builtin_resource() == "clusterproblems");
}

bool reports_cluster_problems(const json::object& spec) {
  if (text_in(object_in(spec, "target"), "type") == "Heartbeat") return false;
  Filter scope;
  FieldErrors ignored;  // about custom kinds
  read_scope(spec, "", schema::builtin_registry(), &ignored, &scope);
  return std::ranges::any_of(scope.events.kinds, [&](const schema::KindInfo* named) {
    return is_problem(named) && (!named->namespaced || scope.namespaces.empty());
  });
}

bool Condition::holds(const json::value& object) const {
  return has_value(object, path, value) != negated;
}

bool Filter::matches_rest(const kit::EventView& event) const {
  std::string_view ns = text_of(event->namespace_());
  if (!ns.empty() && !namespaces.empty() && std::ranges::count(namespaces, ns) == 0) return false;
  bool named = subjects.empty() || std::ranges::count(subjects, text_of(event->name())) > 0;
  if (!named && !is_problem(event.kind())) return false;
  if (named && where.empty()) return true;
  std::optional<Object> object = event.object();
  if (const auto* meta = event->metadata(); !object && meta != nullptr && event.kind() != nullptr)
    object = Object::from(*event.kind(), event.payload().part({meta->data(), meta->size()}));
  // The values of a pruned version are unknown: a message too many is better than a lost one.
  if (!object) return true;
  json::value value = codec::to_value(object->kind(), object->bytes());
  std::string_view subject = text_in(object_in(object_in(value, "spec"), "subject"), "name");
  if (!named && !subject.empty() && std::ranges::count(subjects, subject) == 0) return false;
  return std::ranges::all_of(where, [&](const Condition& c) { return c.holds(value); });
}

bool Filter::has_whole_problems() const {
  return std::ranges::any_of(events.kinds, is_problem) && events.only.empty() &&
         events.changed.empty();
}

bool Filter::has_problems_of(std::string_view ns) const {
  auto is_namespaced = [](const schema::KindInfo* kind) {
    return is_problem(kind) && kind->namespaced;
  };
  return std::ranges::any_of(events.kinds, is_namespaced) && subjects.empty() &&
         (namespaces.empty() || std::ranges::count(namespaces, ns) > 0);
}

Filter parse_filter(const json::object& spec, std::string_view ns, const schema::Registry& kinds,
                    FieldErrors* errors) {
  Filter out;
  out.by = text_in(spec, "by");
  read_scope(spec, ns, kinds, errors, &out);
  each_entry(spec, "names", errors, [&](const std::string& name) {
    out.events.names.push_back(name);
    bool valid = name.size() <= 253 && name.find('/') == std::string::npos;
    return valid ? "" : "must be the name of an object, without its kind";
  });
  each_entry(spec, "changed", errors, [&](const std::string& path) {
    out.events.changed.push_back(path);
    return check_path(out, path, kinds);
  });
  each_entry(spec, "where", errors, [&](const std::string& text) -> std::string {
    std::optional<Condition> condition = parse_condition(text);
    if (!condition) return "must be PATH=VALUE or PATH!=VALUE, such as type=Warning";
    out.where.push_back(*condition);
    if (!condition->path.starts_with("metadata.") &&
        std::ranges::any_of(out.events.kinds, &schema::KindInfo::confidential))
      return "only the metadata of Secrets and other confidential objects can be compared";
    return check_path(out, condition->path, kinds);
  });
  // The schema reports other words.
  each_entry(spec, "only", errors, [&](const std::string& word) {
    if (auto only = kit::parse_only(word)) out.events.only.push_back(*only);
    return "";
  });
  std::string_view labels = text_in(spec, "labels");
  if (labels.size() > kMaxSelectorBytes) {
    errors->too_long("spec.labels", kMaxSelectorBytes);
  } else if (auto selector = selectors::LabelSelector::parse(labels)) {
    out.events.labels = *std::move(selector);
  } else {
    errors->invalid("spec.labels", json::value(labels), selector.error().message);
  }
  if (std::ranges::any_of(out.events.kinds, is_problem)) {
    out.subjects.swap(out.events.names);
    check_problem_filter(out, errors);
  }
  return out;
}

}  // namespace kubus::subscriptions
