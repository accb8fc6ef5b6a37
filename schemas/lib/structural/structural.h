// The schemas of custom kinds: checks of a CustomResourceDefinition, and pruning, defaults and
// validation of its objects, with the field paths and messages of Kubernetes. Pure and thread-safe.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::cel {
struct Type;
}

namespace kubus::structural {

namespace json = boost::json;

// Fills the defaults of a definition: singular, listKind, the conversion's strategy and port, and
// status.storedVersions, which gains the storage version.
void fill_definition_defaults(json::object& definition);

// Drops the keywords of a definition's schemas that the API doesn't have, and those with empty
// values. Adds the former to `problems`, which may be null. kBadRequest: a keyword has a value of
// the wrong type.
Status normalize_definition(json::value& definition, std::vector<codec::Problem>* problems);

// Checks a normalized definition with defaults: its name, spec and status, but no other metadata.
// `old` is null for a create. Compiles all patterns and rules, which can take longer than a turn of
// the store may. `warnings` may be null.
void check_definition(const json::object& definition, const json::object* old,
                      validation::FieldErrors* errors, std::vector<std::string>* warnings);
// Checks a write of the subresource status.
void check_definition_status(const json::object& definition, validation::FieldErrors* errors);

struct Write {
  // The stored object in the same version, with defaults; null for a create. Rules see it as
  // oldSelf, and invalid values that a write leaves unchanged pass (ratcheting).
  const json::value* old = nullptr;
  // A write of the subresource status: only rules and the schema of status are checked.
  bool status = false;
  // Validation is abandoned when it has used this much, in the units of cel::Budget::work.
  std::optional<uint64_t> max_work;
  std::vector<std::string>* warnings = nullptr;
};

// One version of a definition. It keeps no reference to the definition. Patterns, rules and type()
// are compiled at their first use.
class Schema {
 public:
  // `version` is an element of spec.versions of a definition that check_definition() accepted.
  // Without a schema, objects may have any fields.
  static std::shared_ptr<const Schema> compile(const json::value& version);
  ~Schema();
  // Compiles them now, so that no later call has to.
  void prepare() const;

  // Removes unknown fields and adds them to `problems`, which may be null. Removes nulls of fields
  // that are neither nullable nor have a default, and makes the metadata of embedded resources
  // canonical. The object's own apiVersion, kind and metadata stay as they are. kBadRequest: an
  // embedded resource has malformed metadata.
  Status prune(json::value& object, std::vector<codec::Problem>* problems) const;
  // Fills absent fields that have a default. Returns whether it changed the object. For writes, and
  // after prune() for reads of objects that were stored under an earlier definition. It stops after
  // 8 MiB of defaults.
  bool fill_defaults(json::value& object) const;
  // Prunes and fills defaults for a write. kTooLarge: not all defaults fit.
  Status conform(json::value& object, std::vector<codec::Problem>* problems) const;

  // Checks a pruned object with defaults, apiVersion and kind: values, list types, embedded
  // resources, the fields of the subresource scale, and rules. Checks of the object's own metadata
  // that all kinds have are the caller's. Returns false if it was abandoned; `errors` is then
  // incomplete.
  bool validate(const json::value& object, const Write& write,
                validation::FieldErrors* errors) const;

  // Checks an applied configuration before patch::apply(): unknown fields, types, and missing or
  // duplicate keys of lists. kInternal, as in Kubernetes.
  Status check_applied(const json::value& applied) const;
  // The type for patch::apply(), patch::difference() and FieldSet::of(). It lists only what these
  // need, and lives as long as the Schema.
  const schema::TypeInfo& type() const;
  // Returns the type of objects in CEL, or null if expressions can't access them.
  std::shared_ptr<const cel::Type> expression_type() const;

  struct Parts;

 private:
  explicit Schema(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace kubus::structural
