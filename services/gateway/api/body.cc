#include "services/gateway/api/body.h"

#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/versions/convert.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr std::string_view kProtobufType = "application/vnd.kubernetes.protobuf";

Result<json::value> value_of(const HttpRequest& request, const schema::Registry& kinds,
                             std::vector<codec::Problem>* problems) {
  std::string type = media_type(request);
  if (type == kProtobufType) return codec::from_protobuf(as_bytes(request.body), kinds);
  if (type == "application/yaml" || type == "application/apply-patch+yaml") {
    auto documents = codec::parse_yaml(request.body);
    if (!documents) return documents.error();
    if (documents->size() != 1)
      return Error(Code::kBadRequest, "the body must hold one YAML document");
    *problems = std::move(documents->front().problems);
    return std::move(documents->front().value);
  }
  bool json_like = type.empty() || type == "*/*" || type.rfind("application/json", 0) == 0 ||
                   (type.size() > 5 && type.substr(type.size() - 5) == "+json");
  if (json_like) return codec::parse_json(request.body, problems);
  return Error(Code::kUnsupportedMediaType,
               "bodies may be application/json, application/yaml or "
               "application/vnd.kubernetes.protobuf, not \"" +
                   type + "\"");
}

Status check_type(const json::object& body, const schema::KindInfo& kind) {
  std::string api_version = string_in(body, "apiVersion"), name = string_in(body, "kind");
  if ((!api_version.empty() && api_version != kind.api_version()) ||
      (!name.empty() && name != kind.kind)) {
    return Error(Code::kBadRequest, name + " in version \"" + api_version +
                                        "\" cannot be handled here: this path takes " + kind.kind +
                                        " in version \"" + kind.api_version() + "\"");
  }
  return {};
}

}  // namespace

std::string media_type(const HttpRequest& request) {
  std::string type = to_lower(request.header("content-type"));
  type = type.substr(0, type.find(';'));
  return type.substr(0, type.find_last_not_of(" \t") + 1);
}

Result<ObjectBody> read_object(const HttpRequest& request, const ResourcePath& path,
                               const schema::Registry& kinds) {
  std::vector<codec::Problem> problems;
  const schema::KindInfo& kind = path.kind->body_of(path.subresource);
  if (kind.custom && media_type(request) == kProtobufType) {
    return Error(Code::kUnsupportedMediaType,
                 "custom objects may be application/json or application/yaml");
  }
  auto value = value_of(request, kinds, &problems);
  if (!value) return value.error();
  if (!value->is_object()) return Error(Code::kBadRequest, "the body must be an object");
  // An Eviction has the same fields in both versions.
  if (path.subresource == "eviction" && text_in(*value, "apiVersion") == "policy/v1beta1")
    value->as_object()["apiVersion"] = kind.api_version();
  if (Status s = check_type(value->as_object(), kind); !s) return s.error();
  auto bytes = codec::from_value(kind, *value, &problems);
  if (!bytes) return bytes.error();
  ObjectBody out;
  if (const schema::KindInfo& storage = kinds.storage_version(kind);
      !kind.custom && &storage != &kind) {
    auto stored = versions::convert(Object::trusted(kind, Payload(*std::move(bytes))), storage);
    if (!stored) return stored.error();
    out.object.assign(stored->bytes().begin(), stored->bytes().end());
  } else {
    out.object = *std::move(bytes);
  }
  for (codec::Problem& p : problems) out.problems.push_back(std::move(p.message));
  out.name = text_in(value_in(*value, "metadata"), "name");
  return out;
}

Result<json::value> read_value(const HttpRequest& request, const schema::Registry& kinds,
                               std::vector<std::string>* problems) {
  if (request.body.empty()) return json::value();
  std::vector<codec::Problem> found;
  auto value = value_of(request, kinds, &found);
  for (codec::Problem& p : found) {
    if (problems) problems->push_back(std::move(p.message));
  }
  return value;
}

}  // namespace kubus::gateway
