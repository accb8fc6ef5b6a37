// A merge patch without JSON: a table of the kind with the new values, and the paths of the fields
// that change. A field that has a path and no value is removed.
#pragma once

#include <boost/json/value.hpp>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::patch {

inline constexpr size_t kMaxTablePaths = 1000, kMaxTablePathBytes = 1000;

struct TablePatch {
  Buffer values;
  // In ascending order, as "status.podIP". All that follows the name of a map is one key, as in
  // "metadata.labels.kubus.io/guest".
  std::vector<std::string> paths;
};

// Returns nothing unless a table has exactly the effect of `merge`. None has for confidential and
// custom kinds, unknown fields, wrong types, managedFields, or a merge inside free-form JSON.
std::optional<TablePatch> as_table(const schema::KindInfo& kind, boost::json::value merge);

// Verifies the patch, and returns its changes as a merge patch. The values are canonical if
// as_table() has encoded them. Unknown fields are left out, and added to `problems` unless that is
// null. kBadRequest names any other bad path.
Result<boost::json::value> as_merge(const schema::KindInfo& kind, const TablePatch& patch,
                                    std::vector<codec::Problem>* problems = nullptr,
                                    const boost::json::storage_ptr& memory = {});

// Whether a canonical object stays so when a merge patch with canonical values is applied to it.
bool keeps_canonical(const schema::TypeInfo& type, const boost::json::object& object,
                     const boost::json::object& merge);

}  // namespace kubus::patch
