#include "cli/compose/logs.h"

#include <algorithm>

#include "cli/streams/pod_logs.h"

namespace kubus::cli::compose {
namespace {

std::string padded_name(const Object& pod, size_t width) {
  std::string name(pod.label(kServiceLabel).value_or(pod.name()));
  name.resize(std::max(width, name.size()), ' ');
  return name + " | ";
}

}  // namespace

Status print_logs(Session& session, const std::vector<Object>& pods, const LogOptions& options) {
  size_t width = 0;
  for (const Object& pod : pods)
    width = std::max(width, pod.label(kServiceLabel).value_or("").size());
  std::vector<LogRequest> requests;
  for (const Object& pod : pods) {
    wire::ConnectT connect;
    connect.out = true;
    connect.follow = options.follow;
    if (options.tail >= 0) connect.tail_lines = options.tail;
    requests.push_back(
        {{std::string(pod.ns()), std::string(pod.name())}, connect, padded_name(pod, width)});
  }
  return print_pod_logs(session, requests);
}

}  // namespace kubus::cli::compose
