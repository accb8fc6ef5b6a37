// Sends bindings, many in one request but independent of each other, and looks up the outcome of
// those whose answer never arrived. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/scheduler/engine.h"

namespace kubus::scheduler {

class Binder {
 public:
  enum class Outcome : uint8_t {
    kBound,   // acknowledged, or looked up
    kFailed,  // and it can't happen later
  };
  using Done = std::function<void(const Decision&, Outcome)>;

  Binder(bus::Ports ports, kit::Client& client, Done done);
  ~Binder();
  Binder(const Binder&) = delete;

  // Binds each Pod to its node. Calls `done` once for each, later. If the store refused a binding,
  // as for a webhook, the decision's `message` has the reason.
  void bind(std::vector<Decision> decisions, const kit::Fence& fence);
  size_t requests() const { return requests_; }  // that wait for an answer

 private:
  using Batch = std::shared_ptr<const std::vector<Decision>>;
  void on_answer(const Batch& batch, const Result<kit::Answer>& answer);
  void look_up(const Decision& decision);
  void on_found(const Decision& decision, const Result<Object>& pod);
  void look_up_later(const Decision& decision);
  void on_look_up_timeout();

  bus::Ports ports_;
  kit::Client& client_;
  Done done_;
  size_t requests_ = 0;
  std::vector<Decision> unknown_;  // to look up when the timer fires
  std::unique_ptr<bus::Timer> look_up_timer_;
  Lifetime lifetime_;
};

// The cause of the writes for a decision.
kit::Cause cause_of(const Decision& decision);

}  // namespace kubus::scheduler
