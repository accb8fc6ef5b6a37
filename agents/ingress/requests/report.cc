#include "agents/ingress/requests/report.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {

std::string_view without_origin(std::string_view line, std::string* room) {
  constexpr std::string_view kSeparator = "://";
  const size_t url = line.rfind(' ') + 1;
  if (line.substr(url).starts_with('/')) return line;
  const size_t scheme_end = line.find(kSeparator, url);
  if (scheme_end == line.npos) return line;
  const size_t path = line.find_first_of("/?", scheme_end + kSeparator.size());
  return room->assign(line, 0, url).append(line, std::min(path, line.size()));
}

std::optional<Report> parse_report(std::string_view line) {
  constexpr int kBadGateway = 502;
  auto next = [&] { return take_until(&line, ' '); };
  auto ended = parse_integer<int64_t>(next());
  auto status = parse_integer<int>(next()), body = parse_integer<int>(next()),
       whole = parse_integer<int>(next());
  std::string_view termination = next(), bytes = next(), backend = next(), endpoint = next(),
                   client = next();
  if (!ended || *ended < 0 || !status || !body || !whole || line.empty()) return std::nullopt;
  // haproxy reports a status of its own also if nobody was there to get it.
  if (*body < 0 && termination.starts_with('C')) status = kClientLeft;
  // The time of the body is -1 if no response has come.
  int latency = std::max(*whole, 0) - std::clamp(*body, 0, std::max(*whole, 0));
  return Report{.ended_ms = *ended,
                .status = *status >= 100 && *status < 1000 ? *status : kBadGateway,
                .latency_ms = static_cast<uint64_t>(latency),
                .bytes = bytes,
                .client = client,
                .target = {backend.data(), backend.size() + 1 + endpoint.size()},
                .request = line.substr(0, line.find('?')),
                .page = line};
}

}  // namespace kubus::ingress
