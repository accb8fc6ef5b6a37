#include "services/store/admission/policies/kind_types.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/structural/structural.h"
#include "services/store/custom/definitions.h"

namespace kubus::store::policies {
namespace {

class TableTypes {
 public:
  cel::TypePtr of_table(const schema::TypeInfo& table) {
    // A table that contains itself is dyn there.
    auto [known, added] = known_.emplace(&table, cel::simple_type(cel::Kind::kDyn));
    if (!added) return known->second;
    std::vector<cel::Field> fields;
    for (const schema::FieldInfo& field : table.fields)
      fields.push_back({field.name, of_field(field)});
    if (!table.api_version.empty()) {
      for (const char* name : {"apiVersion", "kind"})
        fields.push_back({name, cel::simple_type(cel::Kind::kString)});
    }
    return known->second = cel::object_type(table.name, std::move(fields));
  }

 private:
  cel::TypePtr of_field(const schema::FieldInfo& field) {
    cel::TypePtr type = field.kind == schema::ValueKind::kTable
                            ? of_table(*field.type)
                            : cel::simple_type(scalar_kind(field.kind));
    if (field.is_list || (field.is_map && field.entry->fields[1].is_list))
      type = cel::list_type(type);
    return field.is_map ? cel::map_type(cel::simple_type(cel::Kind::kString), type) : type;
  }

  // Policies see times, bytes and quantities as the texts that JSON has.
  static cel::Kind scalar_kind(schema::ValueKind kind) {
    using enum schema::ValueKind;
    if (kind == kBool) return cel::Kind::kBool;
    if (kind == kInt32 || kind == kInt64) return cel::Kind::kInt;
    if (kind == kDouble) return cel::Kind::kDouble;
    return kind == kIntOrString || kind == kRawJson || kind == kFieldSet ? cel::Kind::kDyn
                                                                         : cel::Kind::kString;
  }

  std::map<const schema::TypeInfo*, cel::TypePtr> known_;
};

}  // namespace

KindTypes::KindTypes(const Scope& s, const schema::KindInfo& version) : version_(&version) {
  if (version.custom)
    definition_ =
        Payload::copy_of(s.find(definition_kind(), "", version.qualified_resource()).bytes.view());
}

std::shared_ptr<const structural::Schema> KindTypes::custom_schema() const {
  if (definition_.empty()) return nullptr;
  json::value spec = codec::part_to_value(definition_kind(), definition_.view(), "spec");
  for (const json::value& version : array_in(spec, "versions")) {
    if (text_in(version, "name") == version_->version) return structural::Schema::compile(version);
  }
  return nullptr;
}

cel::TypePtr KindTypes::expression_type() const {
  cel::TypePtr table = TableTypes().of_table(*version_->type);
  if (!version_->custom) return table;
  auto schema = custom_schema();
  cel::TypePtr declared = schema ? schema->expression_type() : nullptr;
  if (!declared || declared->kind != cel::Kind::kObject) return cel::simple_type(cel::Kind::kDyn);
  // The rules of definitions see only a part of the metadata.
  cel::Type whole = *declared;
  whole.name = version_->kind;
  whole.fields["metadata"] = table->fields.at("metadata");
  return std::make_shared<const cel::Type>(std::move(whole));
}

}  // namespace kubus::store::policies
