#include "schemas/lib/patch/schemaless.h"

#include <array>

namespace kubus::patch {
namespace {

struct SchemalessLevels {
  SchemalessLevels() {
    for (size_t i = 0; i < fields.size(); ++i) {
      bool last = i + 1 == fields.size();
      fields[i].kind = schema::ValueKind::kTable;
      fields[i].type = &types[i];
      fields[i].map_atomic = last;
      types[i].others = &fields[last ? i : i + 1];
    }
    root.fields.push_back(metadata_field());
    root.index_names();
    root.others = fields.data();
  }

  std::array<schema::FieldInfo, kMaxTypedDepth> fields;
  std::array<schema::TypeInfo, kMaxTypedDepth> types;
  schema::TypeInfo root;
};

const SchemalessLevels& schemaless_levels() {
  static const auto kLevels = std::make_unique<const SchemalessLevels>();
  return *kLevels;
}

}  // namespace

const schema::FieldInfo& any_field() {
  return schemaless_levels().fields[0];
}

const schema::FieldInfo& metadata_field() {
  return *schema::builtin_kind("", "configmaps").type->find("metadata");
}

const schema::TypeInfo& owned_as(const schema::TypeInfo& type) {
  return type.generic() ? schemaless_levels().root : type;
}

}  // namespace kubus::patch
