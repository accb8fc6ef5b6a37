// A client of the Kubernetes API over HTTPS, with the server and the certificate of a kubeconfig.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <memory>
#include <string>

namespace kubus::bench {

struct ApiAccess {
  std::string host, port;
  std::string ca, certificate, key;  // PEM
  std::string token = {};            // instead of the certificate
};

// Reads a kubeconfig that `kubus up` wrote. Any failure ends the program.
ApiAccess read_kubeconfig(const std::string& path);

struct ApiResponse {
  bool ok() const { return status / 100 == 2; }

  unsigned status = 0;  // 0: the connection failed
  size_t bytes = 0;     // of the body
  size_t objects = 0;   // in the body
  std::string error;    // if not ok(): the start of the body, or why the connection failed
};

// One connection, which is kept between requests and replaced after an error. One request at a
// time.
class ApiClient {
 public:
  template <class T>
  using Awaitable = boost::asio::awaitable<T>;

  ApiClient(boost::asio::io_context& loop, const ApiAccess& access);
  ~ApiClient();

  // Requests connect too if there is no connection.
  Awaitable<void> connect();
  // Reads the body in pieces, so lists of any size take little memory.
  Awaitable<ApiResponse> get(std::string path);
  // Sends an object as JSON.
  Awaitable<ApiResponse> post(std::string path, std::string object);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kubus::bench
