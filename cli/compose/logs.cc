#include "cli/compose/logs.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/compose/owned.h"
#include "cli/compose/selecting.h"
#include "cli/streams/pod_logs.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/host/node/containers/container_options.h"

namespace kubus::cli::compose {

Status print_logs(Session& session, const std::vector<Object>& pods, const LogOptions& options) {
  size_t width = 0;
  std::vector<LogRequest> requests;
  for (const Object& pod : pods) {
    if (pod.annotation(containers::kAttended)) continue;
    const boost::json::object fields = fields_in(pod);
    for (const auto& container : all_containers(fields.at("spec").as_object())) {
      wire::ConnectT connect;
      connect.container = string_in(container, "name");
      if (!options.services.empty() && !is_among(options.services, connect.container)) continue;
      connect.out = true;
      connect.follow = options.follow;
      connect.since = options.since_ns;
      connect.timestamps = options.timestamps;
      if (options.tail >= 0) connect.tail_lines = options.tail;
      width = std::max(width, connect.container.size());
      requests.push_back(
          {{std::string(pod.ns()), std::string(pod.name())}, connect, connect.container});
      // Docker's log goes on after a restart. A node keeps the run before the last one.
      const boost::json::value status = container_status(fields, connect.container);
      if (options.follow || options.tail >= 0 || !pod.annotation(containers::kKeepContainerFiles) ||
          (value_at(status, "/state/running").is_null() &&
           !pod.annotation(containers::stop_annotation(connect.container))) ||
          kubus::number_in(status, "restartCount") == 0)
        continue;
      if (kubus::number_in(status, "restartCount") > 1)
        fmt::print(stderr, "the log of {} has only its last two runs\n", connect.container);
      requests.push_back(requests.back());
      requests[requests.size() - 2].connect.previous = true;
      requests[requests.size() - 2].may_be_missing = true;  // as after a restore
    }
  }
  for (LogRequest& request : requests) {
    request.prefix.append(width - request.prefix.size(), ' ').append(" | ");
    if (!options.prefix) request.prefix.clear();
  }
  return print_pod_logs(session, requests);
}

}  // namespace kubus::cli::compose
