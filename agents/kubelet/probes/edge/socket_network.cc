#include "agents/kubelet/probes/edge/socket_network.h"

#include <fmt/format.h>

#include "services/common/net/http/download.h"

namespace kubus::kubelet {
namespace {

http::DownloadOptions probe_options() {
  http::DownloadOptions out;
  out.authority = http::DownloadOptions::Authority::kAny;
  out.rereads_files = false;
  out.max_header_bytes = 64 << 10;
  out.steps = {"resolve", "connect", "send", "read"};
  return out;
}

class SocketNetwork final : public Network {
 public:
  SocketNetwork(boost::asio::io_context& loop, Post post)
      : post_(std::move(post)), client_(*http::Downloader::create(loop, probe_options())) {}

  void get(const ClientRequest& request, std::function<void(Result<ClientAnswer>)> done) override {
    bool v6 = request.host.find(':') != std::string::npos;
    http::Headers headers{{"Host", fmt::format("{}{}{}:{}", v6 ? "[" : "", request.host,
                                               v6 ? "]" : "", request.port)},
                          {"User-Agent", "kube-probe/1.38"},
                          {"Accept", "*/*"},
                          {"Connection", "close"}};
    ClientRequest sent = request;
    sent.message.headers.insert(sent.message.headers.begin(), headers.begin(), headers.end());
    client_->fetch(std::move(sent), 0, std::move(done));
  }

  void connect(const std::string& host, int port, bus::Duration timeout,
               std::function<void(Status)> done) override {
    client_->fetch(ClientRequest{false, host, std::to_string(port), {}, timeout}, 0,
                   [done = std::move(done)](const Result<ClientAnswer>& got) {
                     done(got ? Status() : Status(got.error()));
                   });
  }

  void health(const std::string& host, int port, const std::string& service, bus::Duration timeout,
              std::function<void(Status)> done) override {
    if (!health_) health_ = std::make_unique<HealthClient>(post_);
    auto seconds = std::chrono::ceil<std::chrono::seconds>(timeout).count();
    health_->check(host, port, service, seconds, std::move(done));
  }

 private:
  Post post_;
  std::unique_ptr<http::Downloader> client_;
  std::unique_ptr<HealthClient> health_;  // created for the first gRPC probe: it has a thread
};

}  // namespace

std::unique_ptr<Network> make_socket_network(boost::asio::io_context& loop, Post post) {
  return std::make_unique<SocketNetwork>(loop, std::move(post));
}

}  // namespace kubus::kubelet
