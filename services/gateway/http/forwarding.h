// The base of exchanges that change a few calls on their way to another exchange.
#pragma once

#include "services/gateway/http/http.h"

namespace kubus::gateway {

class ForwardingExchange : public Exchange {
 public:
  explicit ForwardingExchange(std::shared_ptr<Exchange> inner) : inner_(std::move(inner)) {}

  const HttpRequest& request() const override { return inner_->request(); }
  void set_peer(Peer peer) override { inner_->set_peer(std::move(peer)); }
  void respond(int status, std::string_view type, std::string body, Headers headers) override {
    inner_->respond(status, type, std::move(body), std::move(headers));
  }
  void start_stream(int status, std::string_view type, Headers headers) override {
    inner_->start_stream(status, type, std::move(headers));
  }
  void limit_pauses() override { inner_->limit_pauses(); }
  void write(Payload chunk) override { inner_->write(std::move(chunk)); }
  size_t queued_bytes() const override { return inner_->queued_bytes(); }
  void on_room(std::function<void()> f) override { inner_->on_room(std::move(f)); }
  void finish() override { inner_->finish(); }
  std::shared_ptr<WebSocket> upgrade(std::string_view protocol) override {
    return inner_->upgrade(protocol);
  }
  std::shared_ptr<WebSocket> switch_protocols(Headers headers) override {
    return inner_->switch_protocols(std::move(headers));
  }
  void on_gone(std::function<void()> f) override { inner_->on_gone(std::move(f)); }

 private:
  std::shared_ptr<Exchange> inner_;
};

}  // namespace kubus::gateway
