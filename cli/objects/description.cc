#include "cli/objects/description.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <set>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;
using codec::member;
using schema::FieldInfo;
using schema::TypeInfo;

constexpr size_t kDescribedWidth = 100, kMaxEndpoints = 12;

// "terminationGracePeriodSeconds" → "Termination grace period seconds"; "podIP" stays readable as
// "Pod IP".
std::string words_of(std::string_view field) {
  std::string out;
  for (size_t i = 0; i < field.size(); ++i) {
    bool upper = std::isupper(static_cast<unsigned char>(field[i])) != 0;
    bool next_lower =
        i + 1 < field.size() && std::islower(static_cast<unsigned char>(field[i + 1]));
    if (i > 0 && field.substr(i - 1).starts_with("IPs")) next_lower = false;
    bool before_lower = i > 0 && std::islower(static_cast<unsigned char>(field[i - 1]));
    if (upper && i > 0 && (before_lower || next_lower)) out += ' ';
    out += upper && next_lower && i > 0 ? static_cast<char>(std::tolower(field[i])) : field[i];
  }
  if (!out.empty()) out[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(out[0])));
  return out;
}

std::string scalar_text(const json::value* v) {
  if (v == nullptr) return "";
  return v->is_string() ? printable(v->get_string()) : json::serialize(*v);
}

const json::array& items_in(const json::value* v) {
  static const json::array kNone;
  return v != nullptr && v->is_array() ? v->get_array() : kNone;
}

// ---- what is left out ----

void erase_members(json::value* v, std::initializer_list<const char*> names) {
  if (v == nullptr || !v->is_object()) return;
  for (const char* name : names) v->get_object().stable_erase(name);
}

json::value* mutable_member(json::value* v, std::string_view name) {
  return v != nullptr && v->is_object() ? v->get_object().if_contains(name) : nullptr;
}

template <class Predicate>
void erase_items(json::value* list, Predicate unwanted) {
  if (list == nullptr || !list->is_array()) return;
  json::array& items = list->get_array();
  items.erase(std::remove_if(items.begin(), items.end(), unwanted), items.end());
}

// Removes what the server adds to every Pod, and the fields that have their default.
void drop_pod_defaults(const TypeInfo& type, json::value* v) {
  static const json::object kAdded{{"enableServiceLinks", true},
                                   {"preemptionPolicy", "PreemptLowerPriority"},
                                   {"priority", 0},
                                   {"serviceAccountName", "default"}};
  if (v->is_array()) {
    for (json::value& item : v->get_array()) drop_pod_defaults(type, &item);
  }
  if (!v->is_object()) return;
  for (const FieldInfo& field : type.fields) {
    json::value* value = mutable_member(v, field.name);
    if (value == nullptr) continue;
    const json::value* added = kAdded.if_contains(field.name);
    if (*value == field.default_value || (added != nullptr && *value == *added)) {
      v->get_object().stable_erase(field.name);
    } else if (field.name == "volumes" || field.name == "volumeMounts") {
      erase_items(value, [](const json::value& item) {
        return scalar_text(member(&item, "name")).starts_with("kube-api-access-");
      });
    } else if (field.name == "tolerations") {
      erase_items(value, [](const json::value& item) {
        return scalar_text(member(&item, "key")).starts_with("node.kubernetes.io/") &&
               scalar_text(member(&item, "tolerationSeconds")) == "300";
      });
    }
    value = mutable_member(v, field.name);
    if (value != nullptr && field.type != nullptr && !field.is_map)
      drop_pod_defaults(*field.type, value);
  }
  erase_members(v, {"serviceAccount"});  // an old name of serviceAccountName
}

// Removes what repeats the spec or another field of the status.
void shorten_pod_status(json::value* status) {
  erase_members(status, {"hostIPs", "observedGeneration"});
  if (items_in(member(status, "podIPs")).size() < 2) erase_members(status, {"podIPs"});
  for (const char* name :
       {"initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses"}) {
    json::value* list = mutable_member(status, name);
    if (list == nullptr) continue;
    for (json::value& container : list->as_array()) {
      erase_members(&container, {"allocatedResources", "containerID", "image", "resources",
                                 "started", "user", "volumeMounts"});
      for (const char* state : {"state", "lastState"})
        erase_members(mutable_member(mutable_member(&container, state), "terminated"),
                      {"containerID"});
    }
  }
}

void replace_values_by_sizes(json::value* data) {
  if (data == nullptr) return;
  for (auto& entry : data->as_object()) {
    auto bytes = codec::from_base64(entry.value().as_string());
    entry.value() = fmt::format("{} bytes", bytes ? bytes->size() : 0);
  }
}

// ---- lines ----

// Returns "Ready: False (ContainersNotReady) since 2026-…: message".
std::string condition_text(const json::value& condition) {
  std::string out = scalar_text(member(&condition, "type"));
  for (auto [name, form] :
       {std::pair("status", ": {}"), std::pair("reason", " ({})"),
        std::pair("lastTransitionTime", " since {}"), std::pair("message", ": {}")}) {
    if (const json::value* part = member(&condition, name); part != nullptr && !part->is_null())
      out += fmt::format(fmt::runtime(form), scalar_text(part));
  }
  return out;
}

// A value with its label, and the parts below it.
struct Described {
  std::string label, text = {};
  std::vector<Described> parts = {};
  enum class Kind : uint8_t { kField, kKey, kItem } kind = Kind::kField;
  bool own_lines = false;  // its parts never share a line
};

void add_fields(const TypeInfo& type, const json::value& v, std::vector<Described>* out);

Described described_value(const FieldInfo& field, const json::value& v, std::string label) {
  Described out{std::move(label)};
  if (field.type == nullptr || !v.is_object()) {
    out.text = v == "" ? "\"\"" : scalar_text(&v);
    return out;
  }
  add_fields(*field.type, v, &out.parts);
  // An empty object that isn't always present means something: emptyDir, an empty selector.
  if (v.get_object().empty() && !field.always && field.name != "securityContext") out.text = "{}";
  return out;
}

Described described_item(const FieldInfo& field, json::value item) {
  if (field.name == "conditions" && member(&item, "type") != nullptr)
    return {.label = "", .text = condition_text(item), .kind = Described::Kind::kItem};
  std::string name = scalar_text(member(&item, "name"));
  if (!name.empty()) erase_members(&item, {"name"});
  Described out = described_value(field, item, name);
  if (!name.empty() && out.parts.empty()) out = {"", name};
  out.kind = Described::Kind::kItem;
  return out;
}

// Stands for the schema of a custom object, whose values show their form themselves.
const TypeInfo& any_type() {
  static const TypeInfo type;
  return type;
}

void add_fields(const TypeInfo& type, const json::value& v, std::vector<Described>* out) {
  json::value shown = v;
  if (type.name == "PodSpec") drop_pod_defaults(type, &shown);
  for (const auto& [name, value] : shown.as_object()) {
    bool plain =
        value.is_array() && std::ranges::all_of(value.get_array(), &json::value::is_primitive);
    const FieldInfo any{.name = name, .is_list = value.is_array(), .type = plain ? nullptr : &type};
    const FieldInfo* field = &type == &any_type() ? &any : type.find(name);
    if (field == nullptr || value.is_null()) continue;
    Described one{printable(words_of(name))};
    if (field->is_map) {
      one.own_lines = name == "annotations" || name == "data" || name == "binaryData";
      for (const auto& [key, entry] : value.as_object()) {
        one.parts.push_back(described_value(*field, entry, printable(key)));
        one.parts.back().kind = Described::Kind::kKey;
      }
    } else if (field->is_list) {
      one.own_lines = field->type != nullptr;
      for (const json::value& item : items_in(&value))
        one.parts.push_back(described_item(*field, item));
    } else {
      one = described_value(*field, value, one.label);
    }
    one.own_lines |= name == "spec" || name == "status";
    if (!one.text.empty() || !one.parts.empty()) out->push_back(std::move(one));
  }
}

// Returns "app=web, tier=front" or "Path: /, Port: 80"; "" if the parts need lines of their own.
std::string in_one_line(const Described& d) {
  std::string out;
  for (const Described& part : d.parts) {
    if (d.own_lines || !part.parts.empty() || part.text.find(", ") != std::string::npos) return "";
    const char* between = part.label.empty() ? "" : part.kind == Described::Kind::kKey ? "=" : ": ";
    out += fmt::format("{}{}{}{}", out.empty() ? "" : ", ", part.label, between, part.text);
  }
  return out;
}

void append_lines(const Described& d, const std::string& indent, std::string* out) {
  std::string head = fmt::format("{}{}{}{}", indent, d.kind == Described::Kind::kItem ? "- " : "",
                                 d.label, d.label.empty() ? "" : ": ");
  std::string text = d.parts.empty() ? d.text : in_one_line(d);
  if (d.parts.empty() || (!text.empty() && head.size() + text.size() <= kDescribedWidth)) {
    *out += fmt::format("{}{}\n", head, text);
    return;
  }
  head.pop_back();
  *out += fmt::format("{}\n", head);
  std::string deeper = indent + (d.kind == Described::Kind::kItem ? "    " : "  ");
  for (const Described& part : d.parts) append_lines(part, deeper, out);
}

std::string address_list(const std::set<std::string>& addresses) {
  std::string out;
  size_t shown = 0;
  for (const std::string& address : addresses) {
    if (shown == kMaxEndpoints) return fmt::format("{} and {} more", out, addresses.size() - shown);
    out.append(shown++ > 0 ? ", " : "").append(address);
  }
  return out.empty() ? "<none>" : out;
}

}  // namespace

std::string description_of(const Object& object) {
  const schema::KindInfo& kind = object.kind();
  json::value whole = codec::to_value(kind, object.bytes());
  json::value* metadata = mutable_member(&whole, "metadata");
  std::vector<Described> lines;
  for (const json::value& owner : items_in(member(metadata, "ownerReferences"))) {
    lines.push_back({"Owner", fmt::format("{}/{}", to_lower(scalar_text(member(&owner, "kind"))),
                                          scalar_text(member(&owner, "name")))});
  }
  erase_members(metadata, {"generateName", "generation", "managedFields", "ownerReferences",
                           "resourceVersion", "uid"});
  // This copy of the object also has the values of a Secret.
  erase_members(mutable_member(metadata, "annotations"),
                {"kubectl.kubernetes.io/last-applied-configuration"});
  if (metadata != nullptr) {
    std::vector<Described> first;
    add_fields(*kind.type->find("metadata")->type, *metadata, &first);
    lines.insert(lines.begin(), first.begin(), first.end());
  }
  erase_members(&whole, {"apiVersion", "kind", "metadata"});
  if (kind.confidential) replace_values_by_sizes(mutable_member(&whole, "data"));
  if (kind.group.empty() && kind.builtin_resource() == "pods")
    shorten_pod_status(mutable_member(&whole, "status"));
  add_fields(kind.custom ? any_type() : *kind.type, whole, &lines);
  std::string out;
  for (const Described& line : lines) append_lines(line, "", &out);
  return out;
}

std::string endpoints_text(const std::vector<Object>& slices) {
  std::set<std::string> ready, not_ready;
  for (const Object& object : slices) {
    json::value slice = codec::to_value(object.kind(), object.bytes());
    const json::array& ports = items_in(member(&slice, "ports"));
    bool v6 = scalar_text(member(&slice, "addressType")) == "IPv6";
    for (const json::value& endpoint : items_in(member(&slice, "endpoints"))) {
      bool is_ready = scalar_text(member(member(&endpoint, "conditions"), "ready")) != "false";
      std::set<std::string>& into = is_ready ? ready : not_ready;
      for (const json::value& address : items_in(member(&endpoint, "addresses"))) {
        if (ports.empty()) into.insert(scalar_text(&address));
        for (const json::value& port : ports) {
          into.insert(fmt::format(fmt::runtime(v6 ? "[{}]:{}" : "{}:{}"), scalar_text(&address),
                                  scalar_text(member(&port, "port"))));
        }
      }
    }
  }
  std::string out = fmt::format("Endpoints: {}\n", address_list(ready));
  if (!not_ready.empty()) out += fmt::format("Endpoints not ready: {}\n", address_list(not_ready));
  return out;
}

}  // namespace kubus::cli
