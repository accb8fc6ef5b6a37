// Other tools don't announce a release, so a standing guard takes the baselines of its test
// requests beforehand. Blocking.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "services/common/kinds/test_requests/test_requests.h"
#include "services/history/inquiry/source.h"

namespace kubus::controllers::standingguard {

class Baselines {
 public:
  // Takes new ones if the last are ten minutes old, or older than `changed_ns`. Call it while no
  // release is under way. Takes none if the cluster's setting turns test requests off.
  Status refresh(inquiry::Source& cluster, inquiry::Source& writer, const std::string& ns,
                 const test_requests::Sender& send, int64_t changed_ns);
  // Returns the newest ones that were complete at that time.
  std::optional<test_requests::Plan> before(int64_t time_ns) const;

 private:
  struct Taken {
    int64_t time_ns = 0;
    std::optional<test_requests::Plan> plan;
  };
  std::deque<Taken> taken_;  // the last two, because a release can begin while they are taken
};

}  // namespace kubus::controllers::standingguard
