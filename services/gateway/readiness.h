// Answers /readyz: whether a store with a leader answers this gateway, and its lists work. Anybody
// may ask, so requests share one question to the store.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class Readiness {
 public:
  Readiness(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Answers 200 or 503 within two seconds.
  void answer(std::shared_ptr<Exchange> exchange);

 private:
  // `problem`: "" if there is none.
  void answer_waiting(const std::string& problem);

  bus::Ports ports_;
  kit::Client& client_;
  bool asking_ = false;
  std::vector<std::shared_ptr<Exchange>> waiting_;
  std::unique_ptr<bus::Timer> timeout_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
