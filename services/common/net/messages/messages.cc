#include "services/common/net/messages/messages.h"

#include <fmt/format.h>

#include "schemas/lib/base/strings.h"

namespace kubus::http {

std::string first_header(const Headers& headers, std::string_view name) {
  for (const auto& [key, value] : headers) {
    if (key == name) return value;
  }
  return "";
}

std::string request_head(std::string_view method, std::string_view target, const Headers& headers,
                         size_t body_bytes) {
  bool has_length = body_bytes > 0 || method.starts_with('P');
  std::string out = fmt::format("{} {} HTTP/1.1\r\n", method, target);
  for (const auto& [name, value] : headers) {
    std::string lower = to_lower(name);
    if (has_length && (lower == "content-length" || lower == "transfer-encoding")) continue;
    out.append(name).append(": ").append(trimmed(value, " \t")).append("\r\n");
  }
  if (has_length) out += fmt::format("Content-Length: {}\r\n", body_bytes);
  return out.append("\r\n");
}

}  // namespace kubus::http
