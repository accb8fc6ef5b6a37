// HttpClient on the common HTTP client: the bridge's only sockets. A connection is kept for the
// next request to the same server. Loop thread only.
#pragma once

#include "services/bridge/http/http_client.h"
#include "services/common/net/http/download.h"

namespace boost::asio {
class io_context;
}

namespace kubus::bridge {

struct TlsOptions {
  std::string ca_file;              // "" : the system's authorities
  std::string cert_file, key_file;  // "" : the client shows no certificate
};

// Errors: files that cannot be read.
Result<std::unique_ptr<HttpClient>> make_http_client(boost::asio::io_context& loop,
                                                     const TlsOptions& options);

inline constexpr size_t kMostAnswerBytes = 64 << 10;
Result<http::ClientRequest> request_of(HttpPost post);
// Names the timeout in its error.
Result<ClientAnswer> answer_of(const Result<http::ClientAnswer>& got, bus::Duration timeout);

}  // namespace kubus::bridge
