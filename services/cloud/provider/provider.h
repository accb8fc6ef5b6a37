// Requests to an outside provider over the bus, as docs/reference/cloud.md describes them. Loop
// thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <string_view>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"
#include "services/cloud/shared/questions.h"

namespace kubus::cloud {

class Provider {
 public:
  // The fields of the answer. kMethodNotAllowed: the provider doesn't have the operation;
  // kUnavailable: no program answers; with retry_after_seconds: it needs more time.
  using Done = std::function<void(Result<boost::json::object>)>;

  Provider(bus::Ports ports, const kit::Client& client, std::string name);
  Provider(const Provider&) = delete;

  const std::string& name() const { return name_; }
  // Calls `done` once, in a later turn of the loop, unless this ends.
  void request(std::string_view operation, boost::json::object body, Done done);

 private:
  bus::Ports ports_;
  const kit::Client& client_;
  std::string name_;
  Questions questions_;
};

}  // namespace kubus::cloud
