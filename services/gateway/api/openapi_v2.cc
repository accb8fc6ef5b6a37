#include "services/gateway/api/openapi_v2.h"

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
  void flag(uint32_t field, bool value) {
    if (!value) return;
    number(uint64_t{field} << 3);
    number(1);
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

Message schema_message(const json::object& s) {
  Message out;
  out.texts(1, s, "$ref");
  out.texts(2, s, "format");
  out.texts(4, s, "description");
  if (const json::value* v = s.if_contains("default")) out.any(5, *v);
  out.texts(19, s, "required");
  if (const json::value* v = s.if_contains("enum")) {
    for (const json::value& one : v->as_array()) out.any(20, one);
  }
  if (const json::value* v = s.if_contains("additionalProperties"))
    out.message(21, inside(1, schema_message(v->as_object())));
  if (s.contains("type")) {
    Message type;
    type.texts(1, s, "type");
    out.message(22, type);
  }
  if (const json::value* v = s.if_contains("items"))
    out.message(23, inside(1, schema_message(v->as_object())));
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
  out.message(2, inside(1, schema_message(r.at("schema").as_object())));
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

}  // namespace

void add_to_openapi_v2(const json::object& v3, json::object* v2) {
  (*v2)["swagger"] = "2.0";
  (*v2)["info"] = v3.at("info");
  json::object& paths = make_object(*v2, "paths");
  for (const auto& [name, path] : v3.at("paths").as_object())
    paths[name] = v2_path(path.as_object());
  json::object& definitions = make_object(*v2, "definitions");  // may move `paths`
  for (const auto& [name, schema] : v3.at("components").at("schemas").as_object())
    definitions[name] = v2_schema(schema);
}

std::string openapi_v2_protobuf(const json::object& v2) {
  Message out, info, paths, definitions;
  out.texts(1, v2, "swagger");
  info.texts(1, v2.at("info").as_object(), "title");
  info.texts(2, v2.at("info").as_object(), "version");
  out.message(2, info);
  paths.named(2, v2.at("paths").as_object(), path_message);
  out.message(8, paths);
  definitions.named(1, v2.at("definitions").as_object(), schema_message);
  out.message(9, definitions);
  return out.bytes();
}

}  // namespace kubus::gateway
