// An exchange that keeps its answer, for tests without sockets.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "services/gateway/http/http.h"

namespace kubus::gateway {

// A client's side of a WebSocket.
struct FakeSocket : WebSocket {
  void listen(Handlers h) override { handlers = std::move(h); }
  void receive(std::string_view part, bool begins = true) {
    if (!part.empty()) handlers.message(part, begins);
  }
  void send(std::string m) override {
    queued += stuck ? m.size() : 0;
    sent.push_back(std::move(m));
  }
  void send_text(std::string m) override {
    queued += stuck ? m.size() : 0;
    texts.push_back(std::move(m));
  }
  size_t queued_bytes() const override { return queued; }
  void pause(bool on) override { paused = on; }
  void close() override { closed = true; }

  Handlers handlers;
  std::vector<std::string> sent, texts;
  size_t queued = 0;
  bool stuck = false, paused = false, closed = false;
};

struct FakeExchange : Exchange {
  FakeExchange(std::string method, std::string_view target) {
    r.method = std::move(method);
    r.peer = {"ann", {"system:masters"}};
    EXPECT_TRUE(parse_target(target, &r));
  }
  const HttpRequest& request() const override { return r; }
  void set_peer(Peer peer) override { r.peer = std::move(peer); }
  void respond(int s, std::string_view t, std::string b, Headers h) override {
    status = s;
    type = t;
    body = std::move(b);
    headers = std::move(h);
    finished = true;
  }
  void start_stream(int s, std::string_view t, Headers h) override {
    headers = std::move(h);
    status = s;
    type = t;
    streamed = true;
  }
  void limit_pauses() override { limited = true; }
  void write(Payload chunk) override {
    body += as_text(chunk.view());
    if (stuck) queued += chunk.size();
  }
  size_t queued_bytes() const override { return queued; }
  void finish() override { finished = true; }
  void on_room(std::function<void()> f) override { room = std::move(f); }
  std::shared_ptr<WebSocket> upgrade(std::string_view p) override {
    protocol = p;
    return socket;
  }
  std::shared_ptr<WebSocket> switch_protocols(Headers h) override {
    status = 101;
    headers = std::move(h);
    return socket;
  }
  void on_gone(std::function<void()> f) override { gone = std::move(f); }
  // The client receives all that was written.
  void take() {
    queued = 0;
    room();
  }

  HttpRequest r;
  int status = 0;
  std::string type, body, protocol;
  Headers headers;
  size_t queued = 0;
  bool streamed = false, limited = false, finished = false;
  bool stuck = false;  // the client takes nothing, except by take()
  std::function<void()> room, gone;
  std::shared_ptr<FakeSocket> socket = std::make_shared<FakeSocket>();
};

}  // namespace kubus::gateway
