#include "services/controllers/replicaset/rejections.h"

#include <algorithm>
#include <functional>
#include <map>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::controllers::replicaset {
namespace {

constexpr int64_t kMaxRejectionDelay = 300, kAttemptsWindow = 3600;
constexpr int kKeptAttempts = 10;  // enough to reach the longest delay

// A Pod that its node evicted or shut down after admitting it has statuses of containers.
bool was_rejected(const Object& pod) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  return status && text_of(status->phase()) == "Failed" && !text_of(status->reason()).empty() &&
         Elements(status->container_statuses()).empty() && !pod.terminating();
}

}  // namespace

Rejections rejections_among(const std::vector<Object>& pods, int64_t now) {
  std::map<int64_t, std::vector<Object>, std::greater<>> attempts;  // by creation, newest first
  for (const Object& pod : pods) {
    if (!was_rejected(pod)) continue;
    // A time in the future is from a wrong clock, and must not hold back the set until then.
    int64_t created = pod.meta().creation_timestamp().value_or(0);
    if (created <= now) attempts[created].push_back(pod);
  }
  int64_t delay = 0;
  for (const auto& [created, rejected] : attempts) {
    if (now - created < kAttemptsWindow)
      delay = std::clamp<int64_t>(2 * delay, 1, kMaxRejectionDelay);
  }
  Rejections out;
  int newer = 0;
  for (const auto& [created, rejected] : attempts) {
    if (created + delay > now) {
      out.waiting += std::ssize(rejected);
      out.retry_in = created + delay - now;
    } else if (newer >= kKeptAttempts) {
      out.outdated.insert(out.outdated.end(), rejected.begin(), rejected.end());
    }
    ++newer;
  }
  return out;
}

}  // namespace kubus::controllers::replicaset
