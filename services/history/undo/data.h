// The data that the steps of an undo destroy.
#pragma once

#include <vector>

#include "services/history/inquiry/data_loss.h"
#include "services/history/undo/step.h"

namespace kubus::undo {

inline std::vector<inquiry::ProposedWrite> proposals_of(const std::vector<UndoStep>& steps) {
  std::vector<inquiry::ProposedWrite> out;
  for (const UndoStep& step : steps) {
    if (step.action == UndoStep::Action::kDelete) out.push_back({step.key});
    if (step.action == UndoStep::Action::kPatch) out.push_back({step.key, step.body});
  }
  return out;
}

}  // namespace kubus::undo
