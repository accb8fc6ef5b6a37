#include "cli/history/redaction.h"

namespace kubus::cli {
namespace {

bool is_redacted(const schema::TypeInfo& type, const schema::FieldInfo& field) {
  if (type.name == "EnvVar" || type.name == "HTTPHeader") return field.name == "value";
  // The data of a ControllerRevision is a Pod template.
  if (type.name == "ConfigMap" || type.name == "ControllerRevision")
    return field.name == "data" || field.name == "binaryData";
  return field.name == "passwordHash";
}

void add_redacted(const schema::TypeInfo& type, const std::string& prefix,
                  std::vector<std::string>* out) {
  for (const schema::FieldInfo& field : type.fields) {
    if (is_redacted(type, field)) {
      out->push_back(prefix + field.name);
    } else if (field.type != nullptr && !field.is_map) {
      add_redacted(*field.type, prefix + field.name + (field.is_list ? "[*]." : "."), out);
    }
  }
}

}  // namespace

std::vector<std::string> redacted_paths(const schema::Registry& kinds) {
  std::vector<std::string> out;
  std::vector<const schema::KindInfo*> all = kinds.kinds();
  for (const schema::KindInfo* kind : kinds.removed()) all.push_back(kind);
  for (const schema::KindInfo* kind : all) {
    std::string prefix = kind->qualified_resource() + ":";
    size_t before = out.size();
    if (kind->stored) add_redacted(*kind->type, prefix, &out);
    if (kind->stored && kind->type->generic()) {
      for (const char* path : {"**.env[*].value", "**.httpHeaders[*].value"})
        out.push_back(prefix + path);
    }
    // kubectl's copy of the object can have earlier values, or escape them in another way.
    if (out.size() > before)
      out.push_back(prefix +
                    "metadata.annotations[kubectl.kubernetes.io/last-applied-configuration]");
  }
  return out;
}

}  // namespace kubus::cli
