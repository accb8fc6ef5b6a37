// Work whose result nobody waits for.
#pragma once

#include <functional>
#include <memory>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::kit {

// Runs the job on a worker, and logs its failure.
inline void run_in_background(const bus::Ports& ports, const char* lane,
                              std::function<Status()> job) {
  auto result = std::make_shared<Status>();
  ports.workers.run(
      lane, [result, job = std::move(job)] { *result = job(); },
      [result, &log = ports.log] {
        if (!*result) log.warn(result->error().message);
      });
}

}  // namespace kubus::kit
