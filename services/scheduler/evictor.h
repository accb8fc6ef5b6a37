// Evicts Pods for one of a higher priority: its nomination, the victims' condition and their
// deletion are one atomic request. Looks up the outcome of a request whose answer never arrived.
// Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/scheduler/engine.h"

namespace kubus::scheduler {

class Evictor {
 public:
  // `done` false: it didn't happen and can't happen later. `written`: the Pod's revision, 0 if
  // unknown.
  using Done = std::function<void(const Decision&, bool done, Revision written)>;

  Evictor(bus::Ports ports, kit::Client& client, Done done);
  ~Evictor();
  Evictor(const Evictor&) = delete;

  // A decision with a nominated node. Calls `done` once, later.
  void preempt(Decision decision, const kit::Fence& fence);
  size_t requests() const { return requests_; }  // without an outcome

 private:
  void on_answer(const Decision& decision, const Result<kit::Answer>& answer);
  void look_up(const Decision& decision);
  void look_up_later(const Decision& decision);
  void on_found(const Decision& decision, const Result<Object>& pod);
  void on_look_up_timeout();
  void finish(const Decision& decision, bool done, Revision written);

  bus::Ports ports_;
  kit::Client& client_;
  Done done_;
  size_t requests_ = 0;
  std::vector<Decision> unknown_;  // to look up when the timer fires
  std::unique_ptr<bus::Timer> look_up_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::scheduler
