// The messages with which a gateway reads another process's metrics: schemas/bus/metrics.fbs.
#pragma once

#include <string>

#include "schemas/lib/base/bytes.h"

namespace kubus::metrics {

Buffer scrape_request();
// Returns this process's metrics in the form that the request's sender reads.
Buffer scrape_answer(ByteView request);
// Returns Prometheus' text, also for an answer of 0.2.0; "" if it is malformed or too large.
std::string scraped_text(ByteView answer);

}  // namespace kubus::metrics
