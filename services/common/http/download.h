// Requests over HTTPS whose answers arrive in parts. Loop thread only.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "services/common/http/http.h"

namespace kubus::http {

// The files are read for each request, because certificates are renewed.
struct DownloadOptions {
  std::string ca_file;                     // of the servers' authority
  std::string certificate_file, key_file;  // shown to the servers; "" : none
  // A server that neither connects nor sends anything for this long has failed.
  std::chrono::milliseconds max_silence = std::chrono::seconds(10);
  // Instead of ca_file: decides about the authority, PEM, that a server sends with its certificate.
  std::function<bool(const std::string&)> trusts = {};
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

  struct Impl;

 private:
  explicit Downloader(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::http
