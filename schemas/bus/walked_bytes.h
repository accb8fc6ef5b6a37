// A valid FlatBuffer can show the same bytes again and again, so its size doesn't limit the cost of
// reading or copying it.
#pragma once

#include <cstddef>

#include "schemas/bus/envelope_generated.h"

namespace kubus::wire {

// Returns about how many bytes a reader of the operation walks.
inline size_t walked_bytes(const Operation& op) {
  size_t sum = 0;
  auto add = [&](const auto*... parts) { ((sum += parts ? parts->size() : 0), ...); };
  add(op.group(), op.resource(), op.namespace_(), op.name(), op.subresource(), op.object(),
      op.patch(), op.field_manager(), op.precondition_uid(), op.label_selector(),
      op.field_selector(), op.continue_token(), op.revisions(), op.api_version());
  if (op.cause()) add(op.cause()->revisions());
  for (const auto* list :
       {op.problems(), op.paths(), op.connect() ? op.connect()->command() : nullptr}) {
    add(list);
    for (flatbuffers::uoffset_t i = 0; list && i < list->size(); ++i) add(list->Get(i));
  }
  return sum;
}

}  // namespace kubus::wire
