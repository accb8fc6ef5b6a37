// The requests and answers of HTTP/1.1 clients, on any kind of connection. Pure.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kubus::http {

using Headers = std::vector<std::pair<std::string, std::string>>;

// Returns the first value; "" if there is none.
std::string first_header(const Headers& headers, std::string_view name);

struct RequestMessage {
  std::string method = {};
  std::string target = {};  // path and query, percent-encoded
  Headers headers = {};
  std::string body = {};
};

struct ClientRequest {
  bool tls = true;
  std::string host, port;       // an address or a name; a number
  RequestMessage message = {};  // with Host; no method: only connects
  // For the entire request, instead of the client's max_silence. Then the error is kTimeout.
  std::optional<std::chrono::nanoseconds> timeout = {};
  std::string via_host = {};     // connects there; the certificate must still name `host`
  bool repeats_headers = false;  // otherwise the last header of a name replaces the others
};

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
