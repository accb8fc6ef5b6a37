// Seeks proof that a subject works again. The absence of a finding is none: a Pod that replaces a
// failing one has no finding while it starts. Pure.
#pragma once

#include "services/history/diagnosis/view.h"

namespace kubus::diagnosis {

enum class Health : uint8_t {
  kProven,
  kAwaited,  // proof may still come, as when a Pod starts
  kUnknown,  // no proof will come soon, as when the failed Job of a CronJob was deleted
  kStopped,  // the workload is to have no Pods
};

// For a subject without a finding, whose Problem had that reason and began at `since`.
Health health_of(View& view, const Object& subject, std::string_view reason, int64_t since);

}  // namespace kubus::diagnosis
