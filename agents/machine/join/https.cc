#include "agents/machine/join/https.h"

#include <boost/asio/io_context.hpp>

namespace kubus::machine {

Result<http::ClientAnswer> request_https(const http::DownloadOptions& options,
                                         const std::string& server, const std::string& target,
                                         const http::Headers& headers, const std::string& body) {
  boost::asio::io_context loop;
  auto client = http::Downloader::create(loop, options);
  if (!client) return client.error();
  http::ClientAnswer out;
  Status ended;
  http::Downloader::Handlers handlers{
      .begin = [&](int status, const http::Headers&) { out.status = status; },
      .data = [&](std::string_view part) { out.body += part; },
      .end = [&](Status status) { ended = std::move(status); }};
  auto running = body.empty() ? (*client)->get(server, target, headers, handlers)
                              : (*client)->post(server, target, headers, body, handlers);
  loop.run();
  if (!ended) return ended.error();
  return out;
}

}  // namespace kubus::machine
