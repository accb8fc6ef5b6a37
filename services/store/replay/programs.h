// The outside programs that read a replay: their rights, and when they have begun to follow. Loop
// thread only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "services/store/auth/outside.h"

namespace kubus::store {

// The rights that programs have now. The recording's own Users never count.
class PresentRights {
 public:
  // Follows the Users of the cluster `home`. If that is empty, every program has the rights `may`.
  PresentRights(bus::Ports ports, const ClusterName& home, std::vector<std::string> may);

  // False until the cluster's Users are read.
  bool known() const { return !users_ || users_->synced(); }
  std::vector<std::string> of(std::string_view user) const;

 private:
  std::vector<std::string> may_;
  std::unique_ptr<kit::Client> client_;
  std::unique_ptr<kit::Informer> users_;
};

// Calls `start` once: when a program follows a lane, and has opened no further feed for a moment.
class FollowerWait {
 public:
  // `last`: the end of the replay's range.
  FollowerWait(bus::Clock& clock, Revision last, std::function<void()> start)
      : clock_(clock), last_(last), start_(std::move(start)) {}

  // Takes each request of a program. Ignores malformed ones.
  void on_request(ByteView bytes);
  bool waits() const { return start_ != nullptr; }

 private:
  bus::Clock& clock_;
  Revision last_;
  std::function<void()> start_;
  std::set<bus::LaneId> opened_, followed_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::store
