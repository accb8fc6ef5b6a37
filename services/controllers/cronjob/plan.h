// The next step for a CronJob. Pure; times are unix seconds.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/cron/failed_run.h"
#include "services/common/kinds/cron/time_zone.h"

namespace kubus::controllers::cronjob {

struct Observed {
  const Object& cron_job;
  const boost::json::object& value;    // the same, as JSON
  const Result<cron::TimeZone>& zone;  // of spec.timeZone
  std::vector<Object> jobs;            // its own
  // The Job of that name in its namespace, whoever owns it.
  std::function<Object(const std::string& name)> find_job;
};

struct Plan {
  std::vector<Object> remove;                 // Jobs
  std::optional<boost::json::object> start;   // a Job, created together with the status
  std::string status_patch;                   // "" : the status is current
  std::optional<int64_t> next_start;          // when the schedule is due again
  std::optional<cron::FailedRun> failed_run;  // to be recorded
  std::optional<int64_t> overdue_at;          // when the next of the active runs is overdue
  struct Event {
    bool warning = false;
    std::string reason, message;
  };
  std::vector<Event> events;
};

Plan plan(const Observed& observed, int64_t now);

}  // namespace kubus::controllers::cronjob
