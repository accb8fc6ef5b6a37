// Passes a browser's requests to a gateway, with the credentials of a kubeconfig. Loop thread only.
//
// The gateway is the first that accepts a WebSocket, as for other verbs. The socket carries only
// pings: when it ends, running requests are broken off, and the next request chooses again.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "bus/host/host.h"
#include "services/common/net/http/download.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli {

class GatewayLink {
 public:
  GatewayLink(bus::Host& host, remote::Context context)
      : host_(host), context_(std::move(context)) {}
  ~GatewayLink();
  GatewayLink(const GatewayLink&) = delete;

  // Streams the answer as fast as the browser takes it. Answers 503 without a gateway, and if
  // it refuses the credentials: to the page, 401 means that it needs a new link.
  void pass(std::shared_ptr<http::Exchange> exchange);
  // For short answers.
  void get(const std::string& path, const std::function<void(Result<http::ClientAnswer>)>& done);
  // Sends JSON, and waits for the answer for up to `timeout`.
  void post(const std::string& path, std::string json, std::chrono::seconds timeout,
            const std::function<void(Result<http::ClientAnswer>)>& done);

 private:
  struct Passage {
    std::shared_ptr<http::Exchange> exchange;
    std::unique_ptr<http::Download> download;
    bool started = false, refused = false;
  };

  void when_connected(std::function<void(const Status&)> then);
  void renew_token();
  Status use(const http::WebSocketTarget& target, std::shared_ptr<http::WebSocket> socket);
  void report(const Status& status);
  void on_lost();
  void send(uint64_t id, Passage* passage);
  void end(uint64_t id, const Status& status);

  bus::Host& host_;
  remote::Context context_;
  std::shared_ptr<void> dialing_;
  std::vector<std::function<void(const Status&)>> waiting_;
  http::WebSocketTarget target_;
  std::shared_ptr<http::WebSocket> socket_;
  std::unique_ptr<http::Downloader> client_;  // null while there is no gateway
  std::map<uint64_t, Passage> passages_;
  uint64_t last_id_ = 0;
  std::unique_ptr<bus::Timer> hang_up_;  // after a 401, so that the credentials are read again
  bool reports_refusal_ = false;         // once after each connection
};

}  // namespace kubus::cli
