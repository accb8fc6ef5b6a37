// A connection with streamed answers, for loads with thousands of watches. It shares the cores with
// what it measures, so it uses OpenSSL and nghttp2 directly. Any failure ends the program.
#pragma once

#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <string_view>

#include "tests/bench/https/client.h"

namespace kubus::bench {

[[noreturn]] void abort_load(const std::string& why);

// Receives one answer. It must outlive the answer.
struct Receiver {
  virtual ~Receiver() = default;
  virtual void on_status(int status) = 0;
  virtual void on_data(std::string_view piece) = 0;
  virtual void on_end() = 0;
};

using TlsContext = std::shared_ptr<SSL_CTX>;
TlsContext tls_context(const ApiAccess& access);

class StreamConnection {
 public:
  // Blocks until the handshake is over. `protocol`: "h2", or "http/1.1" for one GET with an endless
  // answer in chunks.
  StreamConnection(const ApiAccess& access, SSL_CTX* tls, const std::string& protocol);
  ~StreamConnection();
  StreamConnection(const StreamConnection&) = delete;

  int descriptor() const { return SSL_get_fd(ssl_); }
  void get(const std::string& path, Receiver* receiver);
  void post(const std::string& path, std::string object, Receiver* receiver);
  // Passes what has arrived to the receivers. Doesn't block.
  void read();

 private:
  void start_http2();
  void submit(const char* method, const std::string& path, const nghttp2_data_provider* body,
              Receiver* receiver);
  void flush();
  void write(std::string_view bytes);
  void parse_chunks(std::string_view bytes);

  std::string authority_;
  SSL* ssl_;
  nghttp2_session* session_ = nullptr;
  // For HTTP/1.1:
  Receiver* receiver_ = nullptr;
  std::string line_;  // of the head, or with a chunk's size
  size_t chunk_left_ = 0;
  bool in_body_ = false;
};

}  // namespace kubus::bench
