// Deletes the objects of terminating CustomResourceDefinitions, in steps, and then removes their
// finalizer. Removes the addresses of webhooks from the CustomKinds of earlier releases. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "services/store/intake/intake.h"
#include "services/store/state/state.h"

namespace kubus::store {

class DefinitionKeeper {
 public:
  DefinitionKeeper(bus::Ports ports, State& state, Intake& intake)
      : ports_(ports), state_(state), intake_(intake) {}

  // Tells whether no member runs an earlier release. Not set in a single store.
  void set_all_upgraded(std::function<bool()> f) { all_upgraded_ = std::move(f); }
  // Only the leader runs it.
  void start();
  void stop();
  void on_published(const Committed& committed);

 private:
  // One pass over the objects of a kind.
  struct Sweep {
    std::string token;
    bool ended = false, released = false;
    bus::Instant last_request;
  };

  void schedule(bus::Duration delay);
  void tick();
  void hide_webhooks();
  void step(const schema::KindInfo& kind, Sweep* sweep);

  bus::Ports ports_;
  State& state_;
  Intake& intake_;
  std::map<std::string, Sweep> sweeps_;  // by the uid of the definition
  std::function<bool()> all_upgraded_;
  std::unique_ptr<bus::Timer> timer_, hide_timer_;
  bool running_ = false, due_ = false;
};

}  // namespace kubus::store
