#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/gateway/aggregation/aggregator.h"
#include "services/gateway/aggregation/api_servers.h"
#include "services/gateway/aggregation/forwarding.h"
#include "services/gateway/api/openapi_v2.h"
#include "services/gateway/streams/proxy_text.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

using namespace std::chrono_literals;

// "VERB NAMESPACE RESOURCE NAME SUBRESOURCE", the URL's verb and path, or the error.
std::string aggregated_access(const char* method, const std::string& below) {
  auto access = access_of(FakeExchange(method, "/apis/g.io/v1" + below).r);
  if (!access) return "refused";
  const auto& url = object_in(*access, "nonResourceAttributes");
  if (!url.empty()) return string_in(url, "verb") + " " + string_in(url, "path");
  std::string out;
  for (const char* key : {"verb", "namespace", "resource", "name", "subresource"})
    out.append(text_in(object_in(*access, "resourceAttributes"), key)).append("|");
  return out;
}

TEST(Aggregation, AuthorizesWhatTheServerWillRead) {
  struct Case {
    const char *method, *path, *access;
  };
  for (const Case& c : std::initializer_list<Case>{
           {"GET", "", "get /apis/g.io/v1"},
           {"GET", "/things", "list||things|||"},
           {"GET", "/things?watch=1&fieldSelector=metadata.name%3Da", "watch||things|a||"},
           {"GET", "/things?fieldSelector=metadata.name%3Da,x%3D;", "list||things|||"},
           {"GET", "/watch/namespaces/n/things", "watch|n|things|||"},
           {"POST", "/namespaces/n/things/a/exec/more", "create|n|things|a|exec|"},
           {"GET", "/namespaces/n/things/a%2Flog", "get|n|things|a|log|"},
           {"PUT", "/namespaces/n/status", "update|n|namespaces|n|status|"},
           {"DELETE", "/namespaces/n/things", "deletecollection|n|things|||"},
           {"GET", "/namespaces/n/things/../../m/things", "refused"},
           {"GET", "/namespaces/n/things/%2Fa", "refused"}})
    EXPECT_EQ(aggregated_access(c.method, c.path), c.access) << c.path;
  EXPECT_EQ(forwarded_target(FakeExchange("GET", "/apis//g/v/a%2Fb%20c/?x=%2F").r),
            "/apis/g/v/a/b%20c/?x=%2F");
  EXPECT_EQ(api_service_name(FakeExchange("GET", "/openapi/v3/apis/g.io/v1").r), "v1.g.io");
  EXPECT_EQ(api_service_name(FakeExchange("GET", "/apis/io/v1.g/things").r), "");
}

TEST(Aggregation, OnlyTheGatewayNamesTheUser) {
  HttpRequest r = FakeExchange("GET", "/apis/g/v").r;
  r.headers = {{"x-remote-group", "system:masters"},
               {"authorization", "Bearer secret"},
               {"connection", "X-Remote-User"}};
  auto identity = remote_user_headers({"ann", {"dev"}, "", {{"a/b", {"c"}}}});
  std::string head = aggregated_head(r, {.path = "/apis/g/v"}, "s.n.svc:443", *identity);
  EXPECT_NE(head.find("X-Remote-User: ann\r\nX-Remote-Group: dev\r\nX-Remote-Group: "
                      "system:authenticated\r\nX-Remote-Extra-a%2Fb: c\r\n"),
            std::string::npos);
  for (const char* text : {"masters", "secret", "close"})
    EXPECT_EQ(head.find(text), std::string::npos) << text;
  EXPECT_FALSE(remote_user_headers({"admin ", {}}));
  EXPECT_FALSE(remote_user_headers({"ann", {"a\r\nX-Remote-Group: b"}}));
}

TEST(Aggregation, TranslatesDiscovery) {
  auto resources = discovered_resources(R"({"resources":[7,
      {"name":"a/scale","kind":"Scale","group":"autoscaling","version":"v1","verbs":["get",1]},
      {"name":"a","kind":"A","namespaced":true,"verbs":["list"],"shortNames":"wrong"}]})",
                                        "g", "v2");
  ASSERT_TRUE(resources);
  ASSERT_EQ(resources->size(), 1u);
  EXPECT_EQ(resources->at(0), kit::testing::parse(R"({"resource":"a","scope":"Namespaced",
      "singularResource":"","responseKind":{"group":"g","version":"v2","kind":"A"},"verbs":["list"],
      "subresources":[{"subresource":"scale","verbs":["get"],
                       "responseKind":{"group":"autoscaling","version":"v1","kind":"Scale"}}]})"));
  EXPECT_FALSE(discovered_resources("<html>", "g", "v2"));
}

TEST(Aggregation, JoinsOpenApiV2) {
  OpenApiV2Writer text(false), protobuf(true);
  for (OpenApiV2Writer* writer : {&text, &protobuf}) {
    for (const char* document :
         {"[", R"({"paths":{"/apis/bad/v1":7},"definitions":{"Bad":{}}})",
          R"({"paths":{"/version":{},"/apis/g/v1/tops":{"parameters":[{"$ref":"#/parameters/p"}],
                "get":{"responses":{"401":{"description":"no"}}}}},
              "parameters":{"p":{"in":"query","name":"pretty"}},"definitions":{"Top":{}}})",
          R"({"definitions":{"Top":{"description":"again"}}})"})
      writer->add_foreign(document);
    std::string all = writer->finish();
    for (const char* part : {"/apis/g/v1/tops", "pretty", "Top"})
      EXPECT_NE(all.find(part), std::string::npos) << part;
    for (const char* part : {"Bad", "/version", "again"})
      EXPECT_EQ(all.find(part), std::string::npos) << part;
  }
}

// A gateway's checks, with a server that answers as the test says.
struct CheckingGateway : reach::Https {
  struct Pending : reach::Call {
    std::unique_ptr<bus::Timer> timer;
  };
  CheckingGateway(kit::testing::Cluster& cluster, const std::string& name)
      : ports(cluster.host(name).ports()), client(ports, cluster.client_options(name)) {}

  std::unique_ptr<reach::Call> send(const reach::Server&, reach::Request request,
                                    Done done) override {
    documents += request.message.target == "/openapi/v2";
    auto call = std::make_unique<Pending>();
    bool hangs = hang_every != 0 && ++requests % hang_every == 0;
    call->timer = ports.clock.after(hangs ? request.timeout : 1ms, [this, hangs, done] {
      Done own = done;  // it may destroy the call
      if (hangs) return own(Error(Code::kTimeout, "no answer"));
      own(reach::Answer{status, {}, R"({"resources":[{"name":"a"}]})"});
    });
    return call;
  }

  bus::Ports ports;
  kit::Client client;
  int status = 200;
  int hang_every = 0, requests = 0;
  int documents = 0;  // requests for OpenAPI
  ApiServers servers{ports, client, *this, [] { return FrontProxy(); }};
};

struct ApiServerChecks : testing::Test {
  ApiServerChecks() {
    cluster.store.put(kind, "", kit::testing::parse(R"({"metadata":{"name":"v1.g"},"spec":{
        "group":"g","version":"v1","service":{"namespace":"n","name":"s","port":443}}})"));
  }
  void put_service(int port) {
    cluster.put("services", "n",
                R"({"metadata":{"name":"s"},"spec":{"ports":[{"protocol":"TCP","port":)" +
                    std::to_string(port) + "}]}}");
  }
  void put_slice(const std::string& ready) {
    cluster.store.put(kit::testing::kind("endpointslices", "discovery.k8s.io"), "n",
                      kit::testing::parse(
                          R"({"metadata":{"name":"s","labels":{"kubernetes.io/service-name":"s"}},
        "ports":[{"port":1}],"endpoints":[{"addresses":["10.0.0.1"],"conditions":{"ready":)" +
                          ready + "}}]}"));
  }
  // Returns the reason of the condition once it has come to rest.
  std::string reason() {
    cluster.world.run_for(30s);
    Revision before = cluster.store.revision();
    cluster.world.run_for(60s);
    EXPECT_EQ(cluster.store.revision(), before);
    auto status =
        codec::part_to_value(kind, cluster.store.find({&kind, "", "v1.g"}).bytes(), "status");
    return string_in(array_in(status, "conditions").at(0), "reason");
  }

  const schema::KindInfo& kind = schema::builtin_kind("apiregistration.k8s.io", "apiservices");
  kit::testing::Cluster cluster;
  CheckingGateway first{cluster, "gateway:a"}, second{cluster, "gateway:b"};
};

TEST_F(ApiServerChecks, NameWhatIsMissing) {
  EXPECT_EQ(reason(), "ServiceNotFound");
  EXPECT_FALSE(first.servers.server("v1.g"));
  EXPECT_TRUE(first.servers.versions().at(0).stale);
  put_service(80);
  EXPECT_EQ(reason(), "ServicePortError");
  put_service(443);
  EXPECT_EQ(reason(), "EndpointsNotFound");
  put_slice("false");
  EXPECT_EQ(reason(), "MissingEndpoints");
  put_slice("true");
  EXPECT_EQ(reason(), "Passed");
  EXPECT_TRUE(first.servers.server("v1.g"));
  EXPECT_FALSE(first.servers.versions().at(0).stale);
  EXPECT_EQ(first.servers.versions().at(0).resources.size(), 1u);
  cluster.store.erase({&kind, "", "v1.g"});
  cluster.world.run_for(1s);
  EXPECT_TRUE(first.servers.versions().empty());
}

TEST_F(ApiServerChecks, OpenApiIsKeptForAWhileIfTheApisStayTheSame) {
  struct NoRoute : reach::Dialer {
    std::unique_ptr<stream::Stream> dial(const reach::Destination&,
                                         stream::Stream::Handlers) override {
      return nullptr;
    }
  } dialer;
  Aggregator aggregator(first.ports, first.client, dialer, first, [] { return FrontProxy(); });
  // Returns how many documents two concurrent readers get.
  auto read_twice = [&] {
    size_t texts = 0;
    for (int i = 0; i < 2; ++i)
      aggregator.read_openapi([&](const std::vector<std::string>& all) { texts += all.size(); });
    cluster.world.run_for(1s);
    return texts;
  };
  EXPECT_EQ(read_twice(), 0u);
  put_service(443);
  put_slice("true");
  cluster.world.run_for(5s);
  EXPECT_EQ(read_twice(), 2u);
  EXPECT_EQ(read_twice(), 2u);
  EXPECT_EQ(first.documents, 1);
  cluster.world.run_for(30s);
  EXPECT_EQ(read_twice(), 2u);
  EXPECT_EQ(first.documents, 2);
}

TEST_F(ApiServerChecks, PassWhileOneReplicaAnswers) {
  put_service(443);
  put_slice("true");
  EXPECT_EQ(reason(), "Passed");
  first.hang_every = second.hang_every = 4;
  EXPECT_EQ(reason(), "Passed");
  EXPECT_GT(first.requests, 8);
  first.hang_every = second.hang_every = 1;
  EXPECT_EQ(reason(), "FailedDiscoveryCheck");
}

TEST_F(ApiServerChecks, ComeToRestIfGatewaysDisagree) {
  put_service(443);
  put_slice("true");
  EXPECT_EQ(reason(), "Passed");
  first.status = 500;
  EXPECT_EQ(reason(), "Passed");
  EXPECT_FALSE(first.servers.server("v1.g"));
  second.status = 500;
  EXPECT_EQ(reason(), "FailedDiscoveryCheck");
}

}  // namespace
}  // namespace kubus::gateway
