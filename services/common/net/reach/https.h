// HTTPS to a Service or URL, for webhooks and aggregated APIs. Components and their tests see only
// this interface; `make_https` in client.h is the adapter. Loop thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"
#include "services/common/net/messages/messages.h"

namespace kubus::reach {

// A port of a Service or, if `service` is empty, of a host.
struct Destination {
  std::string ns = {}, service = {};
  std::string host = {};  // a name or an IP address, without brackets
  int port = 443;
  auto operator<=>(const Destination&) const = default;
};

// Equal servers share their connections.
struct Server {
  Destination to;
  // The authorities that sign the server's certificate, which must name the host or
  // SERVICE.NAMESPACE.svc. Empty: the system's.
  std::string ca_pem = {};
  bool insecure = false;                           // accepts any certificate
  std::string certificate_pem = {}, key_pem = {};  // shown to the server; empty: none
  auto operator<=>(const Server&) const = default;
};

using http::Headers;
using Answer = http::ClientAnswer;

struct Request {
  http::RequestMessage message;                      // without Host and Content-Length
  bus::Duration timeout = std::chrono::seconds(10);  // for everything, connecting included
  size_t max_answer_bytes = 16 << 20;
  // Repeats the request up to ten times within its timeout: after 307 or 308 to the same server,
  // and after 429 or 5xx with Retry-After in seconds. 307 or 308 to another server is kUnavailable.
  bool repeats = false;
};

// A request on its way. Destroying it cancels the request, without a callback.
class Call {
 public:
  virtual ~Call() = default;
};

class Https {
 public:
  using Done = std::function<void(Result<Answer>)>;
  virtual ~Https() = default;  // must outlive its calls
  // Sends the request on a kept connection, or on a new one if all are busy. Calls `done` once,
  // never before this has returned; `done` may destroy the Call. Any HTTP status is an answer.
  // Errors: kTimeout, kTooLarge, kBadRequest (a control character in the target or a header), else
  // kUnavailable. Their messages give the cause, and not the request.
  // A request is repeated if its kept connection ends before the first byte of the answer.
  [[nodiscard]] virtual std::unique_ptr<Call> send(const Server& server, Request request,
                                                   Done done) = 0;
};

// Where a `clientConfig` of Kubernetes leads.
struct Location {
  Destination to;
  std::string target;  // "/" at least
};
// Returns kBadRequest unless the URL is "https://host[:port][/path]".
Result<Location> locate_url(const std::string& url);
// `path`: empty, or not encoded.
Location locate_service(std::string ns, std::string name, int port, std::string_view path);

// Returns the name that the server's certificate must have.
std::string server_name(const Destination& to);
// Returns the value of the header Host: "web.shop.svc:443".
std::string authority_of(const Destination& to);

}  // namespace kubus::reach
