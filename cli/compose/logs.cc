#include "cli/compose/logs.h"

#include <algorithm>

#include "cli/compose/owned.h"
#include "cli/compose/selecting.h"
#include "cli/streams/pod_logs.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::cli::compose {

Status print_logs(Session& session, const std::vector<Object>& pods, const LogOptions& options) {
  size_t width = 0;
  std::vector<LogRequest> requests;
  for (const Object& pod : pods) {
    for (const auto& container : all_containers(fields_in(pod).at("spec").as_object())) {
      wire::ConnectT connect;
      connect.container = string_in(container, "name");
      if (!options.services.empty() && !is_among(options.services, connect.container)) continue;
      connect.out = true;
      connect.follow = options.follow;
      if (options.tail >= 0) connect.tail_lines = options.tail;
      width = std::max(width, connect.container.size());
      requests.push_back(
          {{std::string(pod.ns()), std::string(pod.name())}, connect, connect.container});
    }
  }
  for (LogRequest& request : requests)
    request.prefix.append(width - request.prefix.size(), ' ').append(" | ");
  return print_pod_logs(session, requests);
}

}  // namespace kubus::cli::compose
