// The client and the dialer, with real sockets on the loopback interface and simulated time.
#include "services/common/net/reach/client.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <openssl/pem.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <fstream>

#include "bus/kit/testing/cluster.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/http/download.h"
#include "services/common/net/http/http.h"

namespace kubus::reach {
namespace {

using namespace std::chrono_literals;

struct NoStreams : stream::StreamDialer {
  std::unique_ptr<stream::Stream> connect(const stream::Ticket&,
                                          stream::Stream::Handlers) override {
    ADD_FAILURE() << "no node serves streams here";
    return nullptr;
  }
};

struct CountingDialer : Dialer {
  std::unique_ptr<stream::Stream> dial(const Destination& to, stream::Stream::Handlers h) override {
    ++dials;
    return real->dial(to, std::move(h));
  }
  std::unique_ptr<Dialer> real;
  int dials = 0;
};

struct Reach : testing::Test {
  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder.data()), nullptr);
    auto pair = pki::issue(ca, {.common_name = "hook",
                                .dns_names = {"hook.shop.svc"},
                                .ip_addresses = {"127.0.0.1"},
                                .server = true,
                                .now_unix_seconds = now});
    std::ofstream(folder + "/crt") << pair->certificate_pem;
    std::ofstream(folder + "/key") << pair->key_pem;
    std::ofstream(folder + "/ca") << ca.certificate_pem;
    dialer.real = make_dialer(loop, ports, client, streams);
    listen(0);
    url = {{.host = "127.0.0.1", .port = server->port()}, ca.certificate_pem};
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  void listen(uint16_t port) {
    http::HttpOptions options;
    options.port = port;
    options.certificate_file = folder + "/crt";
    options.key_file = folder + "/key";
    options.client_ca_file = folder + "/ca";
    server = std::make_unique<http::HttpServer>(loop, ports.log, options, [this](auto exchange) {
      const http::HttpRequest& r = exchange->request();
      if (r.path == "/hang") return held.push_back(exchange);
      paths += r.path;
      if (!scripted.empty()) {
        exchange->respond(scripted.front().status, "text/plain", "no", scripted.front().headers);
        scripted.erase(scripted.begin());
        return;
      }
      exchange->respond(200, "text/plain", fmt::format("{}{}", r.peer.user, r.body));
    });
    ASSERT_TRUE(server->start());
  }

  void wait_for(const std::function<bool()>& done) {
    for (int turns = 0; !done() && turns < 100'000; ++turns) {
      cluster.world.run_for(100us);
      loop.run_one_for(1ms);
    }
  }

  // Returns the body, or the error's message.
  std::string send(const Server& to, Request request = {.message = {"POST", "/", {}, "hello"}}) {
    std::optional<std::string> out;
    auto call = https->send(to, std::move(request), [&](const Result<Answer>& answer) {
      out = answer ? answer->body : answer.error().message;
    });
    EXPECT_FALSE(out);
    wait_for([&] { return out.has_value(); });
    return out.value_or("no callback");
  }

  void put_slice(const std::string& endpoints) {
    cluster.store.put(
        kit::testing::kind("endpointslices", "discovery.k8s.io"), "shop",
        kit::testing::parse(fmt::format(
            R"({{"metadata":{{"name":"hook-1","labels":{{"kubernetes.io/service-name":"hook"}}}},
                "ports":[{{"name":"other","port":1}},{{"name":"web","port":{}}}],"endpoints":[{}]}})",
            server->port(), endpoints)));
  }

  const int64_t now = ::time(nullptr);
  pki::KeyPair ca = *pki::make_authority("test", now);
  std::string folder = testing::TempDir() + "reach-XXXXXX";
  boost::asio::io_context loop;
  kit::testing::Cluster cluster;
  bus::Ports ports = cluster.host("gateway").ports();
  kit::Client client{ports, cluster.client_options("gateway")};
  NoStreams streams;
  CountingDialer dialer;
  std::unique_ptr<Https> https = make_https(ports.clock, dialer);
  std::unique_ptr<http::HttpServer> server;
  std::vector<std::shared_ptr<http::Exchange>> held;
  std::vector<Answer> scripted;  // for the next requests
  std::string paths;             // of all requests
  Server url;
};

TEST_F(Reach, KeepsAConnectionForAMinuteAtMost) {
  std::string large(1 << 20, 'x');
  EXPECT_EQ(send(url), "hello");
  EXPECT_EQ(send(url, {.message = {"POST", "/", {}, large}}), large);
  EXPECT_EQ(dialer.dials, 1);
  cluster.world.run_for(61s);
  EXPECT_EQ(send(url), "hello");
  EXPECT_EQ(dialer.dials, 2);
}

TEST_F(Reach, RepeatsARequestWhoseKeptConnectionHasEnded) {
  EXPECT_EQ(send(url), "hello");
  server->close([] {});
  server.reset();
  listen(static_cast<uint16_t>(url.to.port));
  EXPECT_EQ(send(url), "hello");
  EXPECT_EQ(dialer.dials, 2);
}

TEST_F(Reach, VerifiesTheServerAndShowsItsOwnCertificate) {
  Server other = url;
  other.ca_pem = pki::make_authority("other", now)->certificate_pem;
  EXPECT_EQ(send(other), "TLS failed: self-signed certificate in certificate chain");
  other.ca_pem = "text";
  EXPECT_EQ(send(other), "the CA bundle has no certificate in PEM");
  other = url;
  other.to.host = "localhost";
  EXPECT_EQ(send(other), "TLS failed: hostname mismatch");
  auto own = pki::issue(ca, {.common_name = "ann", .now_unix_seconds = now});
  EXPECT_EQ(send({other.to, "", true, own->certificate_pem, own->key_pem}), "annhello");
}

// Gives the certificate its issuer's subject, and no key identifier.
void name_like_issuer(const std::string& file, const std::string& issuer_key) {
  using Pem = std::unique_ptr<BIO, decltype(&BIO_free)>;
  Pem key_text(BIO_new_mem_buf(issuer_key.c_str(), -1), BIO_free);
  EVP_PKEY* key = PEM_read_bio_PrivateKey(key_text.get(), nullptr, nullptr, nullptr);
  X509* c = PEM_read_bio_X509(Pem(BIO_new_file(file.c_str(), "r"), BIO_free).get(), nullptr,
                              nullptr, nullptr);
  X509_set_subject_name(c, X509_get_issuer_name(c));
  X509_EXTENSION_free(X509_delete_ext(c, X509_get_ext_by_NID(c, NID_authority_key_identifier, -1)));
  X509_sign(c, key, EVP_sha256());
  PEM_write_bio_X509(Pem(BIO_new_file(file.c_str(), "w"), BIO_free).get(), c);
  X509_free(c);
  EVP_PKEY_free(key);
}

TEST_F(Reach, AcceptsAServerWithTheSubjectOfItsAuthorityAsDownloadsDo) {
  server->close([] {});
  server.reset();
  name_like_issuer(folder + "/crt", ca.key_pem);
  listen(0);
  auto expect = [&](const std::string& host, const std::string& bundle, bool accepted) {
    EXPECT_EQ(send({{.host = host, .port = server->port()}, bundle}) == "hello", accepted) << host;
    http::DownloadOptions options;
    options.ca_pem = bundle;
    auto downloader = http::Downloader::create(loop, options);
    ASSERT_TRUE(downloader);
    std::optional<bool> fetched;
    (*downloader)
        ->fetch(
            http::ClientRequest{
                true, host, std::to_string(server->port()), {"GET", "/", {{"Host", host}}}},
            100, [&](const Result<http::ClientAnswer>& answer) { fetched = answer.ok(); });
    wait_for([&] { return fetched.has_value(); });
    EXPECT_EQ(fetched, accepted) << host;
  };
  expect("127.0.0.1", ca.certificate_pem, true);
  expect("localhost", ca.certificate_pem, false);
  expect("127.0.0.1", pki::make_authority("test", now)->certificate_pem, false);
}

TEST_F(Reach, ARequestThatHangsDelaysNoOther) {
  Status hung;
  auto call = https->send(url, {.message = {"POST", "/hang"}, .timeout = 30s},
                          [&](const Result<Answer>& answer) { hung = answer.error(); });
  wait_for([&] { return !held.empty(); });
  EXPECT_EQ(send(url), "hello");
  EXPECT_TRUE(hung);
  cluster.world.run_for(30s);
  ASSERT_FALSE(hung);
  EXPECT_EQ(hung.error().code, Code::kTimeout);
}

TEST_F(Reach, FollowsRedirectsOnlyOnTheSameServer) {
  const Request request{.message = {"POST", "/a", {}, "hello"}, .repeats = true};
  const std::string own = authority_of(url.to);
  auto redirect = [](int status, const std::string& to) {
    return Answer{status, {{"Location", to}}, ""};
  };
  scripted = {redirect(307, "/b?x=1"), redirect(308, "https://" + own + "/c")};
  EXPECT_EQ(send(url, request), "hello");
  EXPECT_EQ(paths, "/a/b/c");
  for (const std::string& other : std::vector<std::string>{
           "http://" + own, "https://127.0.0.1/", fmt::format("//localhost:{}", url.to.port), ""}) {
    scripted = {redirect(307, other)};
    EXPECT_EQ(send(url, request), "the server redirects, but not to a path of https://" + own);
  }
  scripted = {redirect(302, "/b"), redirect(307, "/b")};
  EXPECT_EQ(send(url, request), "no");
  EXPECT_EQ(send(url), "no");
  scripted.assign(12, redirect(307, "/a"));
  EXPECT_EQ(send(url, request), "no");
  EXPECT_EQ(scripted.size(), 1u);
}

TEST_F(Reach, RetriesAfterTheStatedTimeIfItFitsTheTimeout) {
  const Request request{.message = {"POST", "/", {}, "hello"}, .timeout = 30s, .repeats = true};
  auto busy = [](int status, const char* seconds) {
    return Answer{status, {{"Retry-After", seconds}}, ""};
  };
  bus::Instant began = ports.clock.now();
  scripted = {busy(503, "0"), busy(429, "1")};
  EXPECT_EQ(send(url, request), "hello");
  EXPECT_GE(ports.clock.now() - began, 1s);
  for (const Answer& last :
       {busy(429, "30"), busy(429, "-1"), busy(429, "1x"), busy(403, "0"), Answer{500, {}, ""}}) {
    scripted = {last};
    EXPECT_EQ(send(url, request), "no");
  }
}

TEST_F(Reach, RefusesControlCharactersAndLargeAnswers) {
  EXPECT_EQ(send(url, {.message = {"POST", "/", {{"A", "b\r\nC: d"}}}}),
            "the URL or a header has a control character");
  EXPECT_EQ(send(url, {.message = {"POST", "/", {}, "hello"}, .max_answer_bytes = 4}),
            "the answer has more than 4 bytes");
}

TEST_F(Reach, FindsAReadyEndpointOfAService) {
  Server service{locate_service("shop", "hook", 443, "").to, ca.certificate_pem};
  EXPECT_NE(send(service).find("not found"), std::string::npos);
  cluster.put("services", "shop", R"({"metadata":{"name":"hook"},
      "spec":{"ports":[{"name":"web","port":443,"protocol":"TCP"}]}})");
  put_slice(R"({"addresses":["127.0.0.1"],"conditions":{"ready":false}})");
  EXPECT_EQ(send(service), "no endpoints available for service \"hook\"");
  // The server listens only on the first address.
  put_slice(
      R"({"addresses":["127.0.0.1"]},{"addresses":["127.0.0.2"]},{"addresses":["127.0.0.3"]})");
  EXPECT_EQ(send(service), "hello");
  service.to.port = 80;
  EXPECT_EQ(send(service), "service \"hook\" has no TCP port 80");
}

TEST(ReachLocation, EncodesPathsAndNeedsHttps) {
  EXPECT_EQ(locate_service("a", "b", 1, "x y/?%").target, "/x%20y/%3F%25");
  EXPECT_EQ(authority_of(locate_url("https://[fd00::1]/x")->to), "[fd00::1]:443");
  EXPECT_EQ(locate_url("https://example.org//a//b/")->target, "/a/b");
  EXPECT_EQ(locate_service("a", "b", 1, "").target, "/");
  EXPECT_FALSE(locate_url("http://example.org"));
}

}  // namespace
}  // namespace kubus::reach
