// The HTTP client: requests whose answers arrive in parts or at once. Loop thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "services/common/net/http/http.h"

namespace kubus::http {

// A proxy that accepts CONNECT.
struct Proxy {
  std::string host, port;
  std::string authorization;  // the value of Proxy-Authorization; "": none
};
// One address of the server that a request is for.
struct Destination {
  bool tls = false;
  std::string host, address, port;
};
// Returns nullopt if the encoding is malformed.
std::optional<std::string> percent_decoded(std::string_view text);

struct DownloadOptions {
  std::string ca_file;                     // of the servers' authority
  std::string certificate_file, key_file;  // shown to the servers; "" : none
  // A server that neither connects nor sends anything for this long has failed.
  std::chrono::milliseconds max_silence = std::chrono::seconds(10);
  // Instead of ca_file: decides about the authority, PEM, that a server sends with its certificate.
  std::function<bool(const std::string&)> trusts = {};
  // Whose certificates count: those of ca_file or `trusts`, of the system's authorities, or all.
  enum class Authority { kGiven, kSystem, kAny } authority = Authority::kGiven;
  bool rereads_files = true;      // for each connection, because certificates are renewed
  bool keeps_connection = false;  // for later requests to the same server
  uint32_t max_header_bytes = 8 << 10;
  // An error's message starts with the step that failed.
  struct {
    std::string resolve = "resolving", connect = "connecting", send = "sending",
                wait = "waiting for the answer";
  } steps = {};
  std::string ca_pem = {};  // instead of ca_file
  // Decides before each request about the IP address that it would be sent to. Of a name's
  // addresses, only permitted ones are tried. Not set: all are permitted.
  std::function<Status(const std::string& address)> permits = {};
  std::string certificate_pem = {}, key_pem = {};  // instead of the files
  // Returns the proxy for a permitted address; nullopt: none. The proxy gets the address instead of
  // the name, so it connects to nothing that `permits` hasn't seen.
  std::function<Result<std::optional<Proxy>>(const Destination&)> proxy_for = {};
};

// An answer on its way. Destroying it ends the connection, without a callback.
class Download {
 public:
  virtual ~Download() = default;
  virtual void pause(bool on) = 0;  // nothing is read meanwhile
};

class Downloader {
 public:
  struct Handlers {
    std::function<void(int status, const Headers& headers)> begin;  // names in lower case
    std::function<void(std::string_view part)> data;
    // Once, and last. An error: the answer is incomplete.
    std::function<void(Status)> end;
  };
  // Returns kUnavailable naming a file that can't be read.
  static Result<std::unique_ptr<Downloader>> create(boost::asio::io_context& loop,
                                                    DownloadOptions options);
  ~Downloader();

  // `server`: "10.0.0.1:4000", an IPv4 address that its certificate must name. No handler runs
  // before this has returned.
  std::unique_ptr<Download> get(const std::string& server, const std::string& target,
                                const Headers& headers, Handlers handlers);
  std::unique_ptr<Download> post(const std::string& server, const std::string& target,
                                 const Headers& headers, std::string body, Handlers handlers);
  std::unique_ptr<Download> send(ClientRequest request, Handlers handlers);
  // Reads the body only until it has `max_body` bytes. `done` runs once, also for an error in
  // place of the request, but never before this has returned or after the client is destroyed.
  void fetch(Result<ClientRequest> request, size_t max_body,
             std::function<void(Result<ClientAnswer>)> done);

  struct Impl;

 private:
  explicit Downloader(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace kubus::http
