// The requests and answers of HTTP/1.1 clients, on any kind of connection. Pure.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kubus::http {

using Headers = std::vector<std::pair<std::string, std::string>>;

// Returns the first value; "" if there is none.
std::string first_header(const Headers& headers, std::string_view name);

struct ClientAnswer {
  int status = 0;
  Headers headers;  // names in lower case
  std::string body;
  std::string header(std::string_view name) const { return first_header(headers, name); }
};

// Returns what precedes the body. Checks no characters. For a body, and for POST, PUT and PATCH,
// its own Content-Length replaces any Content-Length and Transfer-Encoding in `headers`.
std::string request_head(std::string_view method, std::string_view target, const Headers& headers,
                         size_t body_bytes);

}  // namespace kubus::http
