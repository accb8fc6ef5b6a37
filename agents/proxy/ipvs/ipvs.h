// The dataplane on the kernel's IPVS, with routes and nftables for what IPVS doesn't do.
#pragma once

#include <memory>
#include <string>

#include "agents/proxy/dataplane.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::proxy {

class Ipvs : public Dataplane {
 public:
  explicit Ipvs(const bus::Ports& ports) : ports_(ports) {}
  // Not a transaction: the kernel takes virtual servers one by one. Endpoints that are removed
  // keep their connections.
  void apply(std::string commands, std::function<void(Status)> done) override;
  void check(std::string commands, std::function<void(Status)> done) override;
  // Changes of other programs aren't noticed.
  void on_foreign_change(std::function<void()>) override {}

  // These block, on the calling thread. `name`: that of the rules' RuleOptions.
  static Status run(const std::string& commands);
  static Status remove(const std::string& name);
  static bool present(const std::string& name);

 private:
  void sweep_later();

  bus::Ports ports_;
  std::unique_ptr<bus::Timer> sweep_;
  Lifetime lifetime_;
};

}  // namespace kubus::proxy
