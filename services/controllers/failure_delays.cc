#include "services/controllers/failure_delays.h"

#include <algorithm>

#include "schemas/lib/base/backoff.h"

namespace kubus::controllers {
namespace {

constexpr int64_t kMaxDelay = 300;

int64_t delay_after(int failures) {
  return failures <= 1 ? 0 : backoff_delay<int64_t>(1, kMaxDelay, failures - 2);
}

}  // namespace

int64_t FailureDelays::left(const Object& owner, std::string_view place, const Object& pod,
                            int64_t now) {
  Failure& f = failures_[{std::string(owner.uid()), std::string(place)}];
  if (f.pod_uid != pod.uid()) {
    bool recovered = now - f.since > 2 * kMaxDelay;
    f = {std::string(pod.uid()), recovered ? 1 : f.count + 1, now};
  }
  f.since = std::min(f.since, now);  // the clock may have been set back
  return std::max<int64_t>(0, f.since + delay_after(f.count) - now);
}

void FailureDelays::forget(const Object& owner) {
  std::string uid(owner.uid());
  failures_.erase(failures_.lower_bound({uid, ""}), failures_.lower_bound({uid + '\0', ""}));
}

}  // namespace kubus::controllers
