// Carries out plans: their writes, Events and retries. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "bus/kit/reconciler.h"
#include "services/controllers/controller.h"
#include "services/controllers/volumes/writes.h"

namespace kubus::controllers::volumes {

inline constexpr bus::Duration kRetry = std::chrono::seconds(5);

// It must outlive the reconcilers of its passes.
class Sender {
 public:
  Sender(Shared& shared, std::string component)
      : log_(shared.ports.log),
        recorder_(shared.ports, shared.client, {.component = std::move(component)}) {}

  // `about` gets the Events.
  void send(kit::Pass& pass, const Object& about, const Plan& plan,
            const std::function<void()>& on_failure = {});
  void forget(const Object& deleted) { reported_.erase(std::string(deleted.uid())); }

 private:
  void report(const Object& about, const Report& report, const kit::Cause& cause);

  bus::Log& log_;
  kit::Recorder recorder_;
  std::map<std::string, std::string> reported_;  // the last Event of each waiting object, by uid
};

}  // namespace kubus::controllers::volumes
