// What keeps visitors served without the store. About once a second, it asks haproxy for its
// servers, takes those of silent Pods out, and lets keepalived run only if haproxy has answered.
// Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "agents/ingress/visitors/folder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::ingress::visitors {

class Upkeep {
 public:
  Upkeep(bus::Ports ports, const Folder& folder);
  Upkeep(const Upkeep&) = delete;

  // The visitors' address; "": none. It stays on the disk.
  const std::string& address() const { return address_; }
  void set_address(std::string address) { address_ = std::move(address); }

 private:
  class Rounds;
  void begin_round();

  bus::Ports ports_;
  std::string address_;
  std::shared_ptr<Rounds> rounds_;  // a job may outlive this object
  std::string trouble_;             // logged once
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress::visitors
