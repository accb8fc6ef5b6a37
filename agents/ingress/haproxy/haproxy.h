// The real haproxy: runs Control on a worker thread, and notices when the process ends. Loop thread
// only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "agents/ingress/config/dataplane.h"
#include "agents/ingress/haproxy/control.h"
#include "bus/nats/nats_bus.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::ingress {

class Haproxy : public Dataplane {
 public:
  Haproxy(bus::Ports ports, bus::WatchSocket watch, const std::string& directory);

  void resume(std::function<void(Result<Running>)> done) override;
  void apply(Plan plan, std::function<void(Status)> done) override;
  void try_out(Files files, std::function<void(Status)> done) override;
  void find_busy(const std::string& address, std::set<uint16_t> ports,
                 std::function<void(Result<std::set<uint16_t>>)> done) override;
  void stop(std::function<void(Status)> done) override;
  void on_end(std::function<void()> handler) override { ended_ = std::move(handler); }

 private:
  template <class T>
  void run(std::function<T(Control&)> job, std::function<void(T)> done);
  void watch_process(int pid);

  bus::Ports ports_;
  bus::WatchSocket watch_;
  std::shared_ptr<Control> control_;  // jobs may outlive this object
  std::function<void()> ended_;
  std::unique_ptr<bus::SocketWatch> process_;
  Lifetime lifetime_;
};

}  // namespace kubus::ingress
