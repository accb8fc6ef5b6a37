// HTTPS on the kubelet's port. TLS is set up with the first connection, so a node that nobody
// scrapes needs no memory for it. Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "agents/kubelet/web/access.h"
#include "agents/kubelet/web/pages.h"
#include "services/common/net/http/http.h"

namespace kubus::kubelet {

class WebServer {
 public:
  // `files`: the certificate, its key and the CA of clients.
  WebServer(boost::asio::io_context& loop, bus::Log& log, http::HttpOptions files,
            WebAccess& access, WebPages& pages);
  // Serves a connection, and owns its descriptor.
  void adopt(int descriptor);
  // Gets each request first. Returns true for one that it has authorized and answers by itself.
  std::function<bool(http::Exchange&)> intercept;

 private:
  void handle(const std::shared_ptr<http::Exchange>& exchange);

  bus::Log& log_;
  WebAccess& access_;
  WebPages& pages_;
  http::HttpServer server_;
  bool started_ = false, warned_ = false;
};

}  // namespace kubus::kubelet
