// Follows the objects on which the rights and credentials of Subscriptions depend. Loop thread
// only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/feed.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::bridge {

class RightsWatch {
 public:
  // `ns`: only the Subscriptions of this namespace can be affected; "": all.
  using OnChange = std::function<void(const std::string& ns)>;

  // Calls `on_change` shortly after a change, and for a stream of changes every few seconds. It
  // also calls it after a time in which changes may have been missed. An expiry is no change.
  RightsWatch(bus::Ports ports, kit::Client& client, OnChange on_change);
  RightsWatch(const RightsWatch&) = delete;

 private:
  void start();
  void follow(const schema::KindInfo& kind, Revision after);
  void mark(std::string ns);

  bus::Ports ports_;
  kit::Client& client_;
  OnChange on_change_;
  std::vector<std::unique_ptr<kit::Feed>> feeds_;
  std::set<std::string> dirty_;
  bus::Instant pause_until_;
  std::unique_ptr<bus::Timer> start_timer_, report_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::bridge
