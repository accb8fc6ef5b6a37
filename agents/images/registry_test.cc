// Registries of several nodes on loopback, with real certificates.
#include "agents/images/registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <fstream>

#include "bus/kit/testing/cluster.h"
#include "services/common/host/image/name.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/registry/relay.h"

namespace kubus::images {
namespace {

namespace fs = std::filesystem;
using testing::EndsWith;
using testing::HasSubstr;

constexpr const char* kLocal = "127.0.0.1";

struct Answer {
  int status = 0;
  http::Headers headers;
  std::string body;
  Status end = Error(Code::kInternal, "no end");
};

class RegistryTest : public testing::Test {
 protected:
  RegistryTest() {
    std::string pattern = testing::TempDir() + "registry-XXXXXX";
    dir_ = ::mkdtemp(pattern.data());
    ca_ = *pki::make_authority("ca", now());
    std::ofstream(dir_ + "/ca.crt") << ca_.certificate_pem;
  }
  ~RegistryTest() override { fs::remove_all(dir_); }

  static int64_t now() { return ::time(nullptr); }

  http::DownloadOptions certificates(const std::string& user, const std::string& group,
                                     int max_silence_ms = 30'000) {
    auto pair = pki::issue(ca_, {.common_name = user,
                                 .organizations = {group},
                                 .ip_addresses = {kLocal},
                                 .server = true,
                                 .client = true,
                                 .now_unix_seconds = now()});
    std::string path = dir_ + "/" + user;
    std::ofstream(path + ".crt") << pair->certificate_pem;
    std::ofstream(path + ".key") << pair->key_pem;
    return {.ca_file = dir_ + "/ca.crt",
            .certificate_file = path + ".crt",
            .key_file = path + ".key",
            .max_silence = std::chrono::milliseconds(max_silence_ms)};
  }
  std::unique_ptr<http::HttpServer> serve(const http::DownloadOptions& files,
                                          http::HttpServer::Handler handler) {
    auto server = std::make_unique<http::HttpServer>(
        loop_, cluster_.host("log").ports().log,
        http::HttpOptions{.addresses = {kLocal},
                          .certificate_file = files.certificate_file,
                          .key_file = files.key_file,
                          .client_ca_file = files.ca_file},
        std::move(handler));
    EXPECT_TRUE(server->start().ok());
    return server;
  }
  static std::string address(const http::HttpServer& server) {
    return kLocal + (":" + std::to_string(server.port()));
  }

  Answer get(http::Downloader& as, const std::string& server, const std::string& target,
             const http::Headers& headers = {}) {
    Answer out;
    bool done = false;
    auto download = as.get(server, target, headers,
                           {.begin =
                                [&](int status, const http::Headers& h) {
                                  out.status = status;
                                  out.headers = h;
                                },
                            .data = [&](std::string_view part) { out.body.append(part); },
                            .end =
                                [&](Status end) {
                                  out.end = std::move(end);
                                  done = true;
                                }});
    while (!done) loop_.run_one();
    return out;
  }

  std::string dir_;
  pki::KeyPair ca_;
  boost::asio::io_context loop_;
  kit::testing::Cluster cluster_{1};
};

// What a node runs, apart from containerd.
class FilesOnly final : public LocalImages {
 public:
  explicit FilesOnly(const agents::ContentStore& content) : content_(content) {}
  agents::ContentStore::Contents contents_of(const std::string& digest) const override {
    return content_.contents_of(digest);
  }
  void list(std::function<void(Result<std::vector<agents::NamedImage>>)>) override {}
  void remove(const std::string&, std::function<void(Status)>) override {}

 private:
  const agents::ContentStore& content_;
};

class TwoNodesTest : public RegistryTest {
 protected:
  struct Node {
    std::string root;
    agents::ContentStore content{root};
    FilesOnly local{content};
    http::DownloadOptions files;
    std::unique_ptr<http::Downloader> downloader;
    std::unique_ptr<http::HttpServer> server;
    std::unique_ptr<Catalog> catalog;
    std::unique_ptr<Registry> registry;
  };
  TwoNodesTest() {
    for (Node* node : {&a_, &b_}) {
      std::string name = node == &a_ ? "a" : "b";
      node->files = certificates("system:node:" + name, "system:nodes");
      node->downloader = *http::Downloader::create(loop_, node->files);
      node->server = serve(node->files, [node](auto e) { node->registry->handle(e); });
      bus::Ports ports = cluster_.host(name).ports();
      node->catalog = std::make_unique<Catalog>(
          ports, node->local,
          CatalogOptions{.client = cluster_.client_options("images:" + name),
                         .node = name,
                         .address = address(*node->server)});
      node->registry = std::make_unique<Registry>(ports.log, *node->catalog, node->content,
                                                  *node->downloader, name);
    }
    layer_ = add(std::string(3'000'000, 'x') + "end");
    manifest_ = add(R"({"config":{"digest":")" + add("{}") + R"("},"layers":[{"digest":")" +
                    layer_ + R"("}]})");
    other_ = add("of an image that nobody imported");
    std::string object = agents::image_object_name("kubus.local/team/web:1");
    cluster_.store.put(
        schema::builtin_kind("kubus.io", "images"), "",
        kit::testing::parse(R"({"metadata":{"name":")" + object +
                            R"("},"spec":{"image":"kubus.local/team/web:1",
                                           "nodes":{"b":")" +
                            address(*b_.server) + R"("},"digest":")" + manifest_ + "\"}}"));
    cluster_.world.run_for(std::chrono::seconds(1));
  }

  // A part of an image on node b.
  std::string add(const std::string& content) {
    std::string blobs = b_.root + "/io.containerd.content.v1.content/blobs/sha256/";
    fs::create_directories(blobs);
    std::string hex = agents::sha256(content);
    std::ofstream(blobs + hex) << content;
    return "sha256:" + hex;
  }
  static std::string blob(const std::string& digest) {
    return "/v2/team/web/blobs/" + digest + "?ns=kubus.local";
  }

  Node a_{.root = dir_ + "/a-root"}, b_{.root = dir_ + "/b-root"};
  std::string layer_, manifest_, other_;
};

TEST_F(TwoNodesTest, ANodeGetsImportedImagesOfOthersThroughItsOwnRegistry) {
  const std::string own = address(*a_.server);
  Answer manifest = get(*a_.downloader, own, "/v2/team/web/manifests/1?ns=kubus.local");
  EXPECT_EQ(manifest.status, 200);
  EXPECT_EQ("sha256:" + agents::sha256(manifest.body), manifest_);
  EXPECT_THAT(manifest.headers, testing::Contains(std::pair<std::string, std::string>(
                                    "docker-content-digest", manifest_)));
  EXPECT_THAT(manifest.headers, testing::Contains(testing::Key("content-length")));
  Answer layer = get(*a_.downloader, own, blob(layer_));
  EXPECT_TRUE(layer.end.ok());
  EXPECT_EQ("sha256:" + agents::sha256(layer.body), layer_);
  Answer rest = get(*a_.downloader, own, blob(layer_), {{"Range", "bytes=3000000-"}});
  EXPECT_EQ(rest.status, 206);
  EXPECT_EQ(rest.body, "end");
  EXPECT_THAT(rest.headers, testing::Contains(std::pair<std::string, std::string>(
                                "content-range", "bytes 3000000-3000002/3000003")));
}

TEST_F(TwoNodesTest, NothingElseIsServed) {
  auto status = [&](Node& as, Node& from, const std::string& target) {
    return get(*as.downloader, address(*from.server), target).status;
  };
  EXPECT_EQ(status(a_, a_, "/v2/team/web/manifests/2?ns=kubus.local"), 404);
  EXPECT_EQ(status(a_, a_, "/v2/library/web/manifests/1?ns=docker.io"), 404);
  EXPECT_EQ(status(a_, b_, blob(other_)), 404) << "of no imported image";
  EXPECT_EQ(status(a_, b_, blob(layer_)), 200);
  EXPECT_EQ(status(b_, a_, blob(layer_)), 404) << "only for the own node";
  EXPECT_EQ(status(a_, a_, "/other"), 404);
  auto user = certificates("jane", "developers");
  auto downloader = *http::Downloader::create(loop_, user);
  EXPECT_EQ(get(*downloader, address(*b_.server), blob(layer_)).status, 403);
}

// A front that fetches from the given servers, in this order.
class RelayTest : public RegistryTest {
 protected:
  RelayTest() {
    front_ = serve(files_, [this](auto exchange) {
      relay(*downloader_, cluster_.host("log").ports().log, exchange,
            {.servers = servers_,
             .target = "/file",
             .range = read_range(exchange->request().header("range"))});
    });
  }
  // Sends `size` bytes of the file from the requested one on, then ends or falls silent.
  http::HttpServer::Handler part(size_t size, bool silent) {
    return [this, size, silent](const std::shared_ptr<http::Exchange>& e) {
      requests_.push_back(e->request().header("range"));
      size_t first = read_range(requests_.back()).first;
      e->start_stream(first ? 206 : 200, "");
      e->write(http::text_chunk(file_.substr(first, size)));
      if (first + size >= file_.size()) e->finish();
      if (silent) kept_.push_back(e);
    };
  }

  http::DownloadOptions files_ = certificates("system:node:a", "system:nodes", 500);
  std::unique_ptr<http::Downloader> downloader_ = *http::Downloader::create(loop_, files_);
  std::string file_ = std::string(2'000'000, 'a') + "end";
  std::vector<std::string> servers_, requests_;
  std::vector<std::shared_ptr<http::Exchange>> kept_;
  std::unique_ptr<http::HttpServer> front_;
};

TEST_F(RelayTest, AnotherServerContinuesWhereOneStopped) {
  for (bool silent : {false, true}) {
    requests_.clear();
    auto fails = serve(files_, part(1'000'000, silent)), works = serve(files_, part(9e6, false));
    servers_ = {address(*fails), "127.0.0.1:1", address(*works)};
    // The front gives up a silent server before the client gives up the front.
    http::DownloadOptions patient = files_;
    patient.max_silence = std::chrono::seconds(30);
    auto client = *http::Downloader::create(loop_, patient);
    Answer answer = get(*client, address(*front_), "/");
    EXPECT_TRUE(answer.end.ok());
    EXPECT_TRUE(answer.body == file_);
    ASSERT_EQ(requests_.size(), 2u);
    if (silent) {
      EXPECT_EQ(requests_[1], "bytes=1000000-");
    }
  }
}

TEST_F(RelayTest, AnAnswerThatNobodyCanCompleteBreaksOff) {
  auto fails = serve(files_, [this, n = 0](const auto& e) mutable {
    if (n++ == 0) return part(1000, false)(e);
    e->respond(404, "", "");
  });
  servers_ = {address(*fails)};
  Answer answer = get(*downloader_, address(*front_), "/");
  EXPECT_EQ(answer.status, 200);
  EXPECT_FALSE(answer.end.ok());
  answer = get(*downloader_, address(*front_), "/");
  EXPECT_EQ(answer.status, 404);
}

TEST(Range, ReadsWhatContainerdSends) {
  EXPECT_TRUE(read_range("").whole());
  EXPECT_EQ(range_text(read_range("bytes=-5")), "bytes=-5");
  EXPECT_TRUE(read_range("bytes=5-3").whole());
  EXPECT_EQ(read_range("bytes=7-").first, 7u);
  EXPECT_EQ(read_range("bytes=7-9").last, 9u);
  EXPECT_EQ(range_text(read_range("bytes=7-9")), "bytes=7-9");
  EXPECT_EQ(range_text({}), "");
}

TEST(Hosts, NameTheRegistryAndItsCertificates) {
  std::string text = hosts_text(
      "10.0.0.1:4000", {.ca_file = "/ca", .certificate_file = "/a \"b\"", .key_file = "/key"});
  EXPECT_THAT(text, HasSubstr("[host.\"https://10.0.0.1:4000\"]\n"));
  EXPECT_THAT(text, EndsWith("  ca = \"/ca\"\n  client = [[\"/a \\\"b\\\"\", \"/key\"]]\n"));
}

}  // namespace
}  // namespace kubus::images
