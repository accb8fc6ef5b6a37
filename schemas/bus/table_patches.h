// Requests whose merge patches are tables (schemas/lib/patch/table_patch.h).
#pragma once

#include <string_view>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/patch/table_patch.h"

namespace kubus::wire {

// The version of such a request. A store of 0.3.0 refuses it as a whole, in these words.
inline constexpr uint16_t kTablesVersion = 2;
inline constexpr std::string_view kTablesRefusal = "requests must have version 1, not 2";

inline bool has_table_patch(const Operation& op) {
  return op.verb() == Verb::Patch && op.patch_type() == PatchType::Merge &&
         flatbuffers::VectorLength(op.patch()) == 0 && op.object() != nullptr &&
         op.paths() != nullptr;
}

// As patch::as_merge(), for an operation that has a table patch.
inline Result<boost::json::value> merge_in(const Operation& op, const schema::KindInfo& kind,
                                           std::vector<codec::Problem>* problems = nullptr,
                                           const boost::json::storage_ptr& memory = {}) {
  patch::TablePatch table{Buffer(op.object()->data(), op.object()->data() + op.object()->size())};
  for (const flatbuffers::String* path : *op.paths()) {
    if (table.paths.size() == patch::kMaxTablePaths || path->size() > patch::kMaxTablePathBytes)
      return Error(Code::kBadRequest, "a patch may have up to 1,000 paths of 1,000 bytes");
    table.paths.push_back(path->str());
  }
  return patch::as_merge(kind, table, problems, memory);
}

}  // namespace kubus::wire
