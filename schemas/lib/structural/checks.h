// The walks over a value and its schema. Private to this folder.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "schemas/lib/structural/node.h"
#include "schemas/lib/structural/report.h"
#include "schemas/lib/structural/structural.h"

namespace kubus::structural {

// One validation: its causes, and the limits that all its walks share.
struct Run {
  Report report;
  cel::Budget budget;
  std::vector<std::string>* warnings = nullptr;
  bool interrupted = false;  // by Budget::work

  // Subtracts work that is about to be done. Returns false if the run is interrupted.
  bool spend(uint64_t work);
};

// Finds the old values of the items of a list. Only items of lists of type map have them.
class OldItems {
 public:
  OldItems(const Node& list, const json::value* old);
  // Returns null if there is none.
  const json::value* of(const json::value& item) const;

 private:
  const Node& list_;
  std::map<std::string, const json::value*> by_key_;
};

// Returns the old value of a member, or null.
inline const json::value* old_member(const json::value* old, std::string_view key) {
  return old && old->is_object() ? old->get_object().if_contains(key) : nullptr;
}
// Returns whether ratcheting treats a value as unchanged. `old` may be null.
bool unchanged(const Node& node, const json::value& value, const json::value* old);

// Schema::prune() and Schema::fill_defaults() for any node.
Status prune_value(const Node& node, json::value& value, const Path& path,
                   std::vector<codec::Problem>* problems);
Result<bool> fill_value(const Node& node, json::value& value);

// Checks the keywords of OpenAPI. `old` may be null.
void check_values(const Node& node, const json::value& value, const json::value* old,
                  const Path& path, Run* run);
// Checks that items of sets and keys of maps are unique.
void check_list_types(const Node& node, const json::value& value, const Path& path, Run* run);
// Checks apiVersion, kind and metadata of the embedded resources at and below a node.
void check_embedded(const Node& node, const json::value& value, const Path& path, Run* run);
// Checks the fields of canonical metadata of an embedded resource.
void check_embedded_metadata(const json::value& metadata, const Path& path, Report* report);
// Makes metadata canonical. Returns kBadRequest if it is malformed.
Status coerce_metadata(json::value& metadata, const Path& path,
                       std::vector<codec::Problem>* problems);

enum class Ratcheting : uint8_t { kOff, kOn };
// Evaluates the rules at and below a node.
void check_rules(const Node& node, const json::value& value, const json::value* old,
                 Ratcheting ratcheting, const Path& path, Run* run);

Declared declared_type(const Node& node);
// The node must have rules and a declared type.
const std::vector<CompiledRule>& compiled_rules(const Node& node);

// The target of a path such as ".spec.ports['a.b']".
struct FieldTarget {
  std::string text;            // "spec.ports[a.b]"
  const Node* node = nullptr;  // null for a member without a schema
};
enum class Brackets : uint8_t { kRefused, kAllowed };
Result<FieldTarget> resolve_field_path(const Node& from, std::string_view path, Brackets brackets);

// Checks the openAPIV3Schema of a definition; `root` was read from it.
struct SchemaContext {
  bool has_status = false;
  bool unchanged = false;  // by this update
};
void check_schema(const json::value& schema, const Node& root, const SchemaContext& context,
                  const Path& path, Report* report);
// The part of check_schema() that makes a schema structural.
void check_structure(const json::value& schema, const Path& path, Report* report);

// Holds the types that Schema::type() consists of.
struct PatchTypes {
  std::vector<std::unique_ptr<schema::TypeInfo>> types;  // the first is the root's
  std::vector<std::unique_ptr<schema::FieldInfo>> fields;
};
PatchTypes patch_types(const Node& root);
Status check_applied_value(const Node& root, const json::value& applied);

}  // namespace kubus::structural
