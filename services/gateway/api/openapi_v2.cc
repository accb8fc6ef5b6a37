#include "services/gateway/api/openapi_v2.h"

#include <fmt/format.h>

#include <bit>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

json::value v2_schema(const json::value& v3);

json::object each_schema(const json::object& v3) {
  json::object out;
  for (const auto& [name, schema] : v3) out[name] = v2_schema(schema);
  return out;
}

// v2 has neither allOf around a reference nor oneOf: what may be a number or a string is a string.
json::value v2_schema(const json::value& v3) {
  if (!v3.is_object()) return v3;  // additionalProperties: true
  json::object out;
  for (const auto& [key, value] : v3.as_object()) {
    if (key == "$ref") {
      std::string_view target(value.as_string());
      out[key] = "#/definitions/" + std::string(target.substr(target.rfind('/') + 1));
    } else if (key == "allOf") {
      out["$ref"] = v2_schema(value.as_array().front()).at("$ref");
    } else if (key == "oneOf") {
      out["type"] = "string";
    } else if (key == "items" || key == "additionalProperties") {
      out[key] = v2_schema(value);
    } else if (key == "properties") {
      out[key] = each_schema(value.as_object());
    } else {
      out[key] = value;
    }
  }
  return out;
}

json::value content_schema(const json::value& body) {
  return v2_schema(body.at("content").at("application/json").at("schema"));
}

json::array v2_parameters(const json::array& v3) {
  json::array out;
  for (const json::value& parameter : v3) {
    json::object o = parameter.as_object();
    for (const auto& [key, value] : parameter.at("schema").as_object()) o[key] = value;
    o.erase("schema");
    out.push_back(std::move(o));
  }
  return out;
}

json::object v2_operation(const json::object& v3) {
  json::object out;
  json::array parameters;
  for (const auto& [key, value] : v3) {
    if (key == "parameters") {
      for (json::value& p : v2_parameters(value.as_array())) parameters.push_back(std::move(p));
    } else if (key == "requestBody") {
      parameters.push_back(json::object{
          {"name", "body"}, {"in", "body"}, {"required", true}, {"schema", content_schema(value)}});
    } else if (key == "responses") {
      json::object responses;
      for (const auto& [code, response] : value.as_object()) {
        responses[code] = json::object{{"description", response.at("description")},
                                       {"schema", content_schema(response)}};
      }
      out[key] = std::move(responses);
    } else {
      out[key] = value;
    }
  }
  if (!parameters.empty()) out["parameters"] = std::move(parameters);
  return out;
}

json::object v2_path(const json::object& v3) {
  json::object out;
  for (const auto& [key, value] : v3) {
    out[key] = key == "parameters" ? json::value(v2_parameters(value.as_array()))
                                   : json::value(v2_operation(value.as_object()));
  }
  return out;
}

// ---- gnostic's messages: numbers of fields as in OpenAPIv2.proto ----

class Message {
 public:
  const std::string& bytes() const { return bytes_; }

  void text(uint32_t field, std::string_view value) {
    number(uint64_t{field} << 3 | 2);
    number(value.size());
    bytes_.append(value);
  }
  void message(uint32_t field, const Message& value) { text(field, value.bytes()); }
  void integer(uint32_t field, uint64_t value) {
    number(uint64_t{field} << 3);
    number(value);
  }
  void real(uint32_t field, double value) {
    number(uint64_t{field} << 3 | 1);
    auto bits = std::bit_cast<uint64_t>(value);
    for (int shift = 0; shift < 64; shift += 8) bytes_ += static_cast<char>(bits >> shift);
  }
  void flag(uint32_t field, bool value) {
    if (value) integer(field, 1);
  }
  // A string or a list of strings, if it is there.
  void texts(uint32_t field, const json::object& from, std::string_view name) {
    const json::value* v = from.if_contains(name);
    if (!v) return;
    if (v->is_string()) return text(field, v->as_string());
    for (const json::value& one : v->as_array()) text(field, one.as_string());
  }
  // Any value as YAML, which JSON is.
  void any(uint32_t field, const json::value& value) {
    Message yaml;
    yaml.text(2, json::serialize(value));
    message(field, yaml);
  }
  void extensions(uint32_t field, const json::object& from) {
    for (const auto& [name, value] : from) {
      if (name.substr(0, 2) != "x-") continue;
      Message named;
      named.text(1, name);
      named.any(2, value);
      message(field, named);
    }
  }
  template <class Encode>
  void named(uint32_t field, const json::object& from, Encode&& encode) {
    for (const auto& [name, value] : from) {
      Message entry;
      entry.text(1, name);
      entry.message(2, encode(value.as_object()));
      message(field, entry);
    }
  }

 private:
  void number(uint64_t value) {
    for (; value >= 128; value >>= 7) bytes_ += static_cast<char>(value | 128);
    bytes_ += static_cast<char>(value);
  }
  std::string bytes_;
};

Message inside(uint32_t field, const Message& value) {
  Message out;
  out.message(field, value);
  return out;
}

void add_limits(const json::object& s, Message* out) {
  constexpr std::pair<const char*, uint32_t> kBounds[] = {
      {"multipleOf", 6}, {"maximum", 7}, {"minimum", 9}};
  constexpr std::pair<const char*, uint32_t> kSizes[] = {
      {"maxLength", 11}, {"minLength", 12},     {"maxItems", 14},
      {"minItems", 15},  {"maxProperties", 17}, {"minProperties", 18}};
  for (auto [name, field] : kBounds) {
    if (const json::value& v = value_in(s, name); v.is_number())
      out->real(field, v.to_number<double>());
  }
  for (auto [name, field] : kSizes) {
    if (int64_t size = number_in(s, name); size > 0) out->integer(field, size);
  }
  out->flag(8, flag_in(s, "exclusiveMaximum"));
  out->flag(10, flag_in(s, "exclusiveMinimum"));
  out->texts(13, s, "pattern");
}

Message schema_message(const json::object& s) {
  Message out;
  out.texts(1, s, "$ref");
  out.texts(2, s, "format");
  out.texts(3, s, "title");
  out.texts(4, s, "description");
  add_limits(s, &out);
  if (const json::value* v = s.if_contains("default")) out.any(5, *v);
  out.texts(19, s, "required");
  if (const json::value* v = s.if_contains("enum")) {
    for (const json::value& one : v->as_array()) out.any(20, one);
  }
  if (const json::value& others = value_in(s, "additionalProperties"); others.is_object()) {
    out.message(21, inside(1, schema_message(others.get_object())));
  } else if (others.is_bool()) {
    Message allowed;
    allowed.integer(2, others.get_bool() ? 1 : 0);
    out.message(21, allowed);
  }
  if (s.contains("type")) {
    Message type;
    type.texts(1, s, "type");
    out.message(22, type);
  }
  if (s.contains("items")) out.message(23, inside(1, schema_message(object_in(s, "items"))));
  if (const json::value* v = s.if_contains("properties")) {
    Message properties;
    properties.named(1, v->as_object(), schema_message);
    out.message(25, properties);
  }
  out.extensions(31, s);
  return out;
}

// ParametersItem: Parameter: BodyParameter, or NonBodyParameter with one message for each place.
Message parameter_message(const json::object& p) {
  Message out;
  const json::string& in = p.at("in").as_string();
  if (in == "body") {
    out.texts(2, p, "name");
    out.texts(3, p, "in");
    out.flag(4, flag_in(p, "required"));
    out.message(5, schema_message(p.at("schema").as_object()));
    return inside(1, inside(1, out));
  }
  bool query = in == "query";
  out.flag(1, flag_in(p, "required"));
  out.texts(2, p, "in");
  out.texts(4, p, "name");
  out.texts(query ? 6 : 5, p, "type");
  out.flag(query ? 20 : 19, flag_in(p, "uniqueItems"));
  return inside(1, inside(2, inside(query ? 3 : 4, out)));
}

void add_parameters(uint32_t field, const json::object& from, Message* out) {
  const json::value* v = from.if_contains("parameters");
  if (!v) return;
  for (const json::value& p : v->as_array()) out->message(field, parameter_message(p.as_object()));
}

Message response_message(const json::object& r) {
  Message out;
  out.texts(1, r, "description");
  if (r.contains("schema")) out.message(2, inside(1, schema_message(object_in(r, "schema"))));
  return inside(1, out);
}

Message operation_message(const json::object& o) {
  Message out, responses;
  add_parameters(8, o, &out);
  responses.named(1, o.at("responses").as_object(), response_message);
  out.message(9, responses);
  out.extensions(13, o);
  return out;
}

Message path_message(const json::object& path) {
  Message out;
  constexpr std::pair<const char*, uint32_t> kMethods[] = {
      {"get", 2}, {"put", 3}, {"post", 4}, {"delete", 5}, {"patch", 8}};
  for (auto [name, field] : kMethods) {
    if (const json::value* v = path.if_contains(name))
      out.message(field, operation_message(v->as_object()));
  }
  add_parameters(9, path, &out);
  return out;
}

// Replaces the references to a document's shared parameters in a path and its operations.
void inline_parameters(const json::object& shared, json::value* path) {
  auto replace = [&](json::value& holder) {
    json::value* list =
        holder.is_object() ? holder.get_object().if_contains("parameters") : nullptr;
    if (list == nullptr) return;
    for (json::value& p : list->as_array()) {
      std::string_view ref = text_in(p, "$ref");
      if (!ref.empty()) p = shared.at(ref.substr(ref.rfind('/') + 1));
    }
  };
  replace(*path);
  for (auto& member : path->as_object()) replace(member.value());
}

void append_members(const json::object& members, std::string* out) {
  if (members.empty()) return;
  std::string text = json::serialize(members);
  if (!out->empty()) *out += ',';
  out->append(text, 1, text.size() - 2);
}

}  // namespace

void OpenApiV2Writer::add(const json::object& v3) {
  info_ = v3.at("info").as_object();
  json::object paths, definitions;
  for (const auto& [name, path] : v3.at("paths").as_object()) {
    defined_.emplace(name);
    paths[name] = v2_path(path.as_object());
  }
  for (const auto& [name, schema] : v3.at("components").at("schemas").as_object()) {
    if (defined_.emplace(name).second) definitions[name] = v2_schema(schema);
  }
  append(paths, definitions);
}

void OpenApiV2Writer::add_foreign(std::string_view v2) {
  constexpr size_t kMaxDepth = 128;
  json::parse_options options;
  options.max_depth = kMaxDepth;
  try {
    json::value document = json::parse(v2, {}, options);
    json::object paths, definitions;
    for (const auto& [name, path] : object_in(document, "paths")) {
      if (name.starts_with("/apis/") && name != "/apis/" && !defined_.contains(name))
        inline_parameters(object_in(document, "parameters"), &(paths[name] = path));
    }
    for (const auto& [name, schema] : object_in(document, "definitions")) {
      if (!defined_.contains(name)) definitions[name] = schema.as_object();
    }
    append(paths, definitions);
    for (const json::object* added : {&paths, &definitions}) {
      for (const auto& member : *added) defined_.emplace(member.key());
    }
  } catch (const std::exception&) {
    return;  // a value has an unexpected type; nothing was appended
  }
}

void OpenApiV2Writer::append(const json::object& paths, const json::object& definitions) {
  if (!protobuf_) {
    append_members(paths, &paths_);
    return append_members(definitions, &definitions_);
  }
  Message path_fields, definition_fields;
  path_fields.named(2, paths, path_message);
  definition_fields.named(1, definitions, schema_message);
  paths_ += path_fields.bytes();
  definitions_ += definition_fields.bytes();
}

std::string OpenApiV2Writer::finish() const {
  if (!protobuf_) {
    return fmt::format(R"({{"swagger":"2.0","info":{},"paths":{{{}}},"definitions":{{{}}}}})",
                       json::serialize(info_), paths_, definitions_);
  }
  Message out, info;
  out.text(1, "2.0");
  info.texts(1, info_, "title");
  info.texts(2, info_, "version");
  out.message(2, info);
  out.text(8, paths_);
  out.text(9, definitions_);
  return out.bytes();
}

}  // namespace kubus::gateway
