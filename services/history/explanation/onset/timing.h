// The changes on the path of bad requests, judged by when they took effect and which Pods have
// them. The wording of errors plays no part here.
#pragma once

#include "services/history/explanation/place/request_path.h"

namespace kubus::explanation {

struct TimedChange {
  enum class Fit : uint8_t {
    kCleared,
    kOpen,       // its effect may have come late
    kInTime,     // it took effect between the last good requests and the first bad ones
    kSeparates,  // and at the same time, Pods without it answered well
  };
  Change change;  // with its evidence or alibi
  Fit fit = Fit::kCleared;
  std::optional<ObjectKey> restart = {};  // the workload that reads an undo only at its next start
};

// False for labels, for annotations that no Ingress reads, and for more replicas.
bool can_touch_requests(const ObjectKey& object, const inquiry::FieldChange& field);

// Appends the inputs to `checked`.
std::vector<TimedChange> changes_on_path(Reader& reader, const RequestPath& path,
                                         const requests::Rise& rise,
                                         std::vector<ObjectKey>* checked);

}  // namespace kubus::explanation
