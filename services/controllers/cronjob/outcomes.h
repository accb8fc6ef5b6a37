// Keeps a finished Job until its CronJob has recorded how it ended. Pure.
#pragma once

#include <algorithm>

#include "schemas/batch/v1/batch_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"

namespace kubus::controllers::cronjob {

// Whether the CronJob, which may be empty, still lists the Job as active. If the Job vanished now,
// its run would count as failed.
inline bool awaits_outcome(const Object& cron_job, const Object& job) {
  const auto* status = cron_job ? cron_job.as<batch::v1::CronJob>()->status() : nullptr;
  return std::ranges::any_of(Elements(get(status, &batch::v1::CronJobStatus::active)),
                             [&](const auto* run) { return text_of(run->uid()) == job.uid(); });
}

}  // namespace kubus::controllers::cronjob
