#include "agents/ingress/requests/report.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {

std::optional<Report> parse_report(std::string_view line) {
  constexpr int kBadGateway = 502;
  auto next = [&] { return take_until(&line, ' '); };
  auto ended = parse_integer<int64_t>(next());
  auto status = parse_integer<int>(next()), headers = parse_integer<int>(next()),
       whole = parse_integer<int>(next());
  std::string_view termination = next(), bytes = next(), backend = next(), endpoint = next(),
                   client = next();
  if (!ended || *ended < 0 || !status || !headers || !whole || line.empty()) return std::nullopt;
  // haproxy reports a status of its own also if nobody was there to get it.
  if (*headers < 0 && termination.starts_with('C')) status = kClientLeft;
  return Report{.ended_ms = *ended,
                .status = *status >= 100 && *status < 1000 ? *status : kBadGateway,
                .latency_ms = static_cast<uint64_t>(*headers >= 0 ? *headers : std::max(*whole, 0)),
                .bytes = bytes,
                .client = client,
                .target = {backend.data(), backend.size() + 1 + endpoint.size()},
                .request = line};
}

}  // namespace kubus::ingress
