#include "agents/kubelet/web/web_server.h"

#include <unistd.h>

#include "schemas/lib/base/error_codes.h"

namespace kubus::kubelet {
namespace {

// These bound the memory that clients without credentials can take, to about 20 MiB.
http::HttpOptions with_web_limits(http::HttpOptions options) {
  options.addresses.clear();
  options.max_header_bytes = 32 << 10;
  options.max_body_bytes = 1 << 10;
  options.max_connections = 128;
  return options;
}

}  // namespace

WebServer::WebServer(boost::asio::io_context& loop, bus::Log& log, http::HttpOptions files,
                     WebAccess& access, WebPages& pages)
    : log_(log),
      access_(access),
      pages_(pages),
      server_(loop, log, with_web_limits(std::move(files)),
              [this](const std::shared_ptr<http::Exchange>& exchange) { handle(exchange); }) {}

void WebServer::adopt(int descriptor) {
  if (Status s = started_ ? Status() : server_.start(); !s) {
    if (!std::exchange(warned_, true)) log_.warn("HTTPS isn't served: " + s.error().message);
    ::close(descriptor);
    return;
  }
  started_ = true;
  server_.adopt(descriptor);
}

void WebServer::handle(const std::shared_ptr<http::Exchange>& exchange) {
  if (intercept && intercept(*exchange)) return;
  auto respond = [exchange](WebPage page) {
    exchange->respond(page.status, page.type, std::move(page.body));
  };
  access_.check(exchange->request(), [this, exchange, respond](Result<http::Peer> peer) {
    if (!peer) return respond({http_status(peer.error().code), peer.error().message + "\n"});
    exchange->set_peer(*std::move(peer));
    pages_.get(exchange->request().method, exchange->request().path, respond);
  });
}

}  // namespace kubus::kubelet
