// The line that haproxy writes for each request that has ended. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "services/common/kinds/requests/access_log.h"

namespace kubus::ingress {

// In haproxy's root directory.
inline constexpr const char* kReportSocket = "requests.sock";
inline constexpr size_t kMaxReportBytes = 1536;
// The path and the query come last, because a long line is cut. {} is the client's address.
inline constexpr const char* kReportFormat =
    "%[date(0,ms)] %ST %Td %Ta %ts %B %[var(txn.backend)] %si {} %HM %HU";
// txn.backend is BACKEND, kRuleMark and the rule's id; or else kHostMark and the requested host.
inline constexpr char kRuleMark = '~', kHostMark = '=';

using requests::kClientLeft;
using requests::kTestClient;

// Views of the line.
struct Report {
  int64_t ended_ms = 0;
  int status = 0;
  uint64_t latency_ms = 0;  // from the request's first byte until the response's headers
  std::string_view bytes, client;
  std::string_view target;   // txn.backend, a space, and the endpoint's address or "-"
  std::string_view request;  // "GET /cart", as the client has sent it
  std::string_view page;     // the same with the query, which must not be kept
};

// Returns the line without the scheme and host that precede the path in HTTP/2. This costs less
// than haproxy's own fields for the path and the query. The result may be a view of `room`.
std::string_view without_origin(std::string_view line, std::string* room);

std::optional<Report> parse_report(std::string_view line);

}  // namespace kubus::ingress
