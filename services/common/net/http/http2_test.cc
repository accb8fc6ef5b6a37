// HTTP/2, with nghttp2 as the client.
#include <nghttp2/nghttp2.h>

#include <map>

#include "services/common/net/http/testing/server.h"

namespace kubus::http {
namespace {

struct Call {
  std::string upload;
  std::map<std::string, std::string> headers;
  std::string statuses, body;
  bool reads = true;  // gives the server a new window for the stream
  bool complete = false, closed = false;
  uint32_t error = 0;
};

class Http2Client {
 public:
  explicit Http2Client(uint16_t port, const Identity* own = nullptr) : tls(port, "\x02h2", own) {
    nghttp2_session_callbacks* c = nullptr;
    nghttp2_session_callbacks_new(&c);
    nghttp2_session_callbacks_set_on_header_callback(c, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(c, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(c, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(c, on_close);
    nghttp2_option* option = nullptr;
    nghttp2_option_new(&option);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_max_send_header_block_length(option, 8 << 20);
    nghttp2_session_client_new2(&session, c, this, option);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(c);
    nghttp2_submit_settings(session, 0, nullptr, 0);
    synchronize();
  }
  Http2Client(const Http2Client&) = delete;
  ~Http2Client() { nghttp2_session_del(session); }

  int32_t start(const std::string& path, Headers headers = {}, std::string upload = "") {
    if (headers.empty() || headers[0].first != ":method")
      headers.insert(headers.begin(), {":method", upload.empty() ? "GET" : "POST"});
    headers.insert(headers.begin(), {{":scheme", "https"}, {":authority", "api"}, {":path", path}});
    std::vector<nghttp2_nv> fields;
    for (auto& [name, value] : headers) {
      fields.push_back({reinterpret_cast<uint8_t*>(name.data()),
                        reinterpret_cast<uint8_t*>(value.data()), name.size(), value.size(), 0});
    }
    nghttp2_data_provider body{{}, on_upload};
    int32_t id = nghttp2_submit_request(session, nullptr, fields.data(), fields.size(),
                                        upload.empty() ? nullptr : &body, nullptr);
    calls[id].upload = std::move(upload);
    return id;
  }
  Call& finish(int32_t id) {
    run_until([&] { return calls[id].closed; });
    return calls[id];
  }
  Call& ask(const std::string& path, Headers headers = {}, std::string upload = "") {
    return finish(start(path, std::move(headers), std::move(upload)));
  }
  bool flush() {
    std::string out;
    const uint8_t* bytes = nullptr;
    for (ssize_t n = 0; (n = nghttp2_session_mem_send(session, &bytes)) > 0;)
      out.append(bytes, bytes + n);
    return tls.write(out);
  }
  // Returns false if the connection ends first.
  bool run_until(const std::function<bool()>& done) {
    for (flush(); !done(); flush()) {
      std::string record = tls.read_record();
      ++records;
      if (record.empty()) return false;
      nghttp2_session_mem_recv(session, as_bytes(record).data(), record.size());
    }
    return true;
  }
  // Waits until the server has read what was sent. Returns false if the connection ends first.
  bool synchronize() {
    flush();
    nghttp2_submit_ping(session, 0, nullptr);
    return run_until([this, before = pongs] { return pongs > before; });
  }

  Client tls;
  nghttp2_session* session = nullptr;
  std::map<int32_t, Call> calls;
  size_t records = 0, pongs = 0;
  std::optional<uint32_t> goaway;  // its error

 private:
  static Http2Client& of(void* self) { return *static_cast<Http2Client*>(self); }
  static int on_header(nghttp2_session*, const nghttp2_frame* f, const uint8_t* name, size_t n,
                       const uint8_t* value, size_t m, uint8_t, void* self) {
    Call& call = of(self).calls[f->hd.stream_id];
    if (*name == ':') call.statuses.append(value, value + m);
    call.headers[std::string(name, name + n)].assign(value, value + m);
    return 0;
  }
  static int on_data(nghttp2_session* session, uint8_t, int32_t id, const uint8_t* bytes, size_t n,
                     void* self) {
    Call& call = of(self).calls[id];
    call.body.append(bytes, bytes + n);
    return call.reads ? nghttp2_session_consume(session, id, n)
                      : nghttp2_session_consume_connection(session, n);
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* f, void* self) {
    if (f->hd.type == NGHTTP2_PING) ++of(self).pongs;
    if (f->hd.type == NGHTTP2_GOAWAY) of(self).goaway = f->goaway.error_code;
    if (f->hd.stream_id != 0 && (f->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
      of(self).calls[f->hd.stream_id].complete = true;
    return 0;
  }
  static int on_close(nghttp2_session*, int32_t id, uint32_t error, void* self) {
    of(self).calls[id].closed = true;
    of(self).calls[id].error = error;
    return 0;
  }
  static ssize_t on_upload(nghttp2_session*, int32_t id, uint8_t* out, size_t max, uint32_t* flags,
                           nghttp2_data_source*, void* self) {
    std::string& upload = of(self).calls[id].upload;
    size_t n = upload.copy(reinterpret_cast<char*>(out), max);
    if (upload.erase(0, n).empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(n);
  }
};

// "/watch" starts a stream and "/wait" nothing; both are kept in `open`.
struct Http2Test : ServerTest {
  ~Http2Test() override {
    in_loop([this] { open.clear(); });
  }
  void start(HttpOptions options = {}) {
    if (options.max_streams == 0) options.max_streams = 1000;
    serve([this](const std::shared_ptr<Exchange>& e) { handle(e); }, options);
  }
  void handle(const std::shared_ptr<Exchange>& e) {
    const HttpRequest& r = e->request();
    ++requests;
    if (r.path == "/who") {
      return e->respond(201, "text/plain",
                        r.peer.user + " " + r.header("host") + " " + r.header("cookie"),
                        {{"X-Own", "own"}});
    }
    if (r.path == "/large") return e->respond(200, "", std::string(kLarge, 'x'), {});
    if (r.path != "/watch" && r.path != "/wait") return answer_sizes(e);
    if (r.path == "/watch") e->start_stream(200, "text/plain", {});
    e->on_gone([this] { ++gone; });
    open.push_back(e);
  }

  static constexpr size_t kLarge = 4 << 20;
  std::vector<std::shared_ptr<Exchange>> open;
  std::atomic<size_t> gone = 0, requests = 0;
};

TEST_F(Http2Test, ARequestLooksAsOnHttp1) {
  start();
  Http2Client client(server->port(), &identity);
  EXPECT_EQ(client.tls.protocol(), "h2");
  Call& call = client.ask("/who", {{"cookie", "a=1"}, {"cookie", "b=2"}});
  EXPECT_EQ(call.statuses + " " + call.body, "201 localhost api a=1; b=2");
  EXPECT_EQ(call.headers["x-own"] + call.headers["content-length"], "own22");
  Call& head = client.ask("/who", {{":method", "HEAD"}});
  EXPECT_EQ(head.headers["content-length"] + head.body, "14");
  EXPECT_EQ(client.ask("/", {{"expect", "100-continue"}}, "12345").statuses, "100200");
  EXPECT_EQ(client.ask("/%zz").statuses, "400");
  EXPECT_EQ(client.ask("/large").body.size(), kLarge);
  EXPECT_EQ(client.ask("/", {{"upgrade", "websocket"}}).error, NGHTTP2_PROTOCOL_ERROR);
  EXPECT_EQ(client.ask("/a b").error, NGHTTP2_PROTOCOL_ERROR) << "the proxy copies the path";
  EXPECT_EQ(Client(server->port(), "\x08http/1.1").protocol(), "http/1.1");
}

TEST_F(Http2Test, WhatExceedsALimitIsNamedAndTheConnectionStays) {
  start();
  Http2Client client(server->port());
  EXPECT_EQ(client.ask("/", {}, std::string(3 << 20, 'b')).body, "0 0 3145728");
  EXPECT_EQ(client.ask("/", {}, std::string((3 << 20) + 1, 'b')).statuses, "413");
  std::string five(5 << 20, 'b');
  EXPECT_EQ(client.ask("/", {{"content-length", std::to_string(five.size())}}, five).statuses,
            "413");
  EXPECT_EQ(client.ask("/", Headers(1000, {"a", "b"})).statuses, "200");
  EXPECT_EQ(client.ask("/", Headers(1001, {"a", "b"})).statuses, "431");
  EXPECT_EQ(client.ask("/", Headers(17, {"x-large", std::string(60'000, 'x')})).body, "0 60000 0");
  EXPECT_EQ(client.ask("/", Headers(18, {"x-large", std::string(60'000, 'x')})).statuses, "431");
  EXPECT_EQ(client.ask("/?q=abc").body, "3 0 0");
}

TEST_F(Http2Test, TheWritesOfATurnShareARecord) {
  start();
  Http2Client client(server->port(), &identity);
  int32_t last = 0;
  for (int i = 0; i < 100; ++i) last = client.start("/watch");
  client.run_until([&] { return !client.calls[last].statuses.empty(); });
  client.records = 0;
  in_loop([&] {
    for (const char* text : {"one ", "two"}) {
      for (const auto& e : open) e->write(text_chunk(text));
    }
  });
  client.run_until([&] { return client.records > 0; });
  for (const auto& [id, call] : client.calls) EXPECT_EQ(call.body, "one two") << id;
}

TEST_F(Http2Test, AStreamThatIsNotReadHoldsBackNoOther) {
  start();
  Http2Client client(server->port(), &identity);
  int32_t stuck = client.start("/watch"), reading = client.start("/watch");
  client.calls[stuck].reads = false;
  client.synchronize();
  in_loop([&] {
    for (const auto& e : open) e->write(text_chunk(std::string(kLarge, 'x')));
  });
  client.run_until([&] { return client.calls[reading].body.size() == kLarge; });
  in_loop([&] {
    EXPECT_EQ(open[0]->queued_bytes(), kLarge - NGHTTP2_INITIAL_WINDOW_SIZE);
    open[0].reset();
    open[1]->finish();
  });
  EXPECT_EQ(client.finish(stuck).error, NGHTTP2_INTERNAL_ERROR);
  EXPECT_TRUE(client.finish(reading).complete);
}

TEST_F(Http2Test, AStreamIsWrittenAsItsClientReads) {
  start();
  Http2Client client(server->port(), &identity);
  int32_t id = client.start("/watch");
  client.synchronize();
  std::string expected;
  auto write = [&] {
    if (expected.size() > kLarge) return open[0]->finish();
    std::string page(100'000, static_cast<char>('a' + expected.size() % 26));
    expected += page;
    open[0]->write(text_chunk(page));
  };
  in_loop([&] {
    open[0]->on_room(write);
    write();
  });
  EXPECT_TRUE(client.finish(id).complete);
  EXPECT_TRUE(client.calls[id].body == expected);
  EXPECT_EQ(gone, 0u);
}

TEST_F(Http2Test, AStreamThatIsDroppedHasNoEnd) {
  start();
  Http2Client client(server->port(), &identity);
  int32_t half = client.start("/watch"), unanswered = client.start("/wait");
  client.synchronize();
  in_loop([&] {
    open[0]->write(text_chunk("half"));
    open.clear();
  });
  EXPECT_EQ(client.finish(half).body, "half");
  EXPECT_FALSE(client.calls[half].complete);
  EXPECT_EQ(client.finish(unanswered).error, NGHTTP2_INTERNAL_ERROR);
  EXPECT_EQ(client.ask("/").statuses, "200");
}

TEST_F(Http2Test, OnlyStreamsMayPause) {
  start({.max_write_pause = std::chrono::milliseconds(50)});
  Http2Client client(server->port(), &identity);
  int32_t watch = client.start("/watch");
  client.calls[watch].reads = false;
  client.synchronize();
  in_loop([&] { open[0]->write(text_chunk(std::string(kLarge, 'x'))); });
  int32_t object = client.start("/large");
  client.calls[object].reads = false;
  EXPECT_EQ(client.finish(object).error, NGHTTP2_CANCEL);
  client.synchronize();
  EXPECT_FALSE(client.calls[watch].closed);
}

TEST_F(Http2Test, HandlersSeeAClientThatHasGone) {
  start();
  auto client = std::make_unique<Http2Client>(server->port(), &identity);
  int32_t first = client->start("/watch");
  client->start("/wait");
  client->synchronize();
  nghttp2_submit_rst_stream(client->session, 0, first, NGHTTP2_CANCEL);
  client->synchronize();
  EXPECT_EQ(gone, 1u);
  std::promise<void> second;
  in_loop([&] { open[1]->on_gone([&] { second.set_value(); }); });
  client.reset();
  second.get_future().wait();
}

TEST_F(Http2Test, CloseLetsRequestsEnd) {
  start();
  Http2Client idle(server->port());
  auto client = std::make_unique<Http2Client>(server->port());
  int32_t id = client->start("/wait");
  client->synchronize();
  std::promise<void> closed;
  in_loop([&] { server->close([&] { closed.set_value(); }); });
  EXPECT_FALSE(idle.run_until([] { return false; }));
  EXPECT_EQ(idle.goaway, NGHTTP2_NO_ERROR);
  EXPECT_TRUE(client->run_until([&] { return client->goaway == NGHTTP2_NO_ERROR; }));
  in_loop([&] { open[0]->respond(200, "", "end", {}); });
  EXPECT_EQ(client->finish(id).body, "end");
  client.reset();
  closed.get_future().wait();
}

TEST_F(Http2Test, AClientWithoutCredentialsGetsFewRequests) {
  start();
  Http2Client known(server->port(), &identity), stranger(server->port());
  for (Http2Client* client : {&stranger, &known}) {
    for (int i = 0; i < 300; ++i) {
      int32_t id = client->start("/wait");
      client->flush();
      nghttp2_submit_rst_stream(client->session, 0, id, NGHTTP2_CANCEL);
    }
    client->synchronize();
  }
  EXPECT_EQ(stranger.goaway, NGHTTP2_NO_ERROR);
  EXPECT_EQ(known.goaway, std::nullopt);
  EXPECT_EQ(requests, 400u);
}

TEST_F(Http2Test, AClientWithoutCredentialsGetsFewRequestsAtATime) {
  start();
  Http2Client stranger(server->port());
  int32_t last = 0;
  for (int i = 0; i < 300; ++i) last = stranger.start("/wait");
  EXPECT_EQ(stranger.finish(last).error, NGHTTP2_REFUSED_STREAM);
  EXPECT_EQ(requests, 100u);
}

TEST_F(Http2Test, AClientWithoutCredentialsGetsLittleWork) {
  start();
  auto rounds = [&](const std::function<void(Http2Client&)>& send) {
    Http2Client client(server->port());
    int count = 0;
    for (; count < 50 && client.synchronize(); ++count) send(client);
    return count;
  };
  auto repeated = [](std::string_view frame) {
    return [frame](Http2Client& client) {
      std::string frames;
      for (int i = 0; i < 500; ++i) frames += frame;
      client.tls.write(frames);
    };
  };
  using namespace std::string_view_literals;
  EXPECT_LT(rounds(repeated("\0\0\4\x08\0\0\0\0\0\0\0\0\1"sv)), 50) << "WINDOW_UPDATE";
  std::string unknown = std::string("\0\4\0\xee\0\0\0\0\0"sv).append(1024, 'x');
  EXPECT_LT(rounds(repeated(unknown)), 50) << "an unknown type";
  // Each of these headers takes one byte after compression.
  EXPECT_LT(rounds([](Http2Client& c) {
              c.start("/", Headers(500, {"a", std::string(2000, 'x')}));
            }),
            50);
  Http2Client client(server->port(), &identity);
  client.tls.write("\0\0\0\1\0\0\0\0\1"sv);  // HEADERS without their end
  repeated("\0\0\0\x09\0\0\0\0\1"sv)(client);
  EXPECT_FALSE(client.run_until([] { return false; })) << "CONTINUATION";
}

}  // namespace
}  // namespace kubus::http
