// A store with a gateway, Subscriptions and Guards, and clients with each kind of credential.
#pragma once

#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/token/certificate.h"
#include "schemas/lib/token/person.h"
#include "services/bridge/subscriptions/subscriptions.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/net/oidc/claims.h"
#include "services/controllers/testing/process.h"
#include "services/gateway/testing/exchange.h"
#include "tests/components/guards/commands.h"
#include "tests/sim/cluster/gateway_program.h"

namespace kubus::store::testing {

// Notes the names of the objects that it gets.
class NameSink final : public bridge::TargetSink {
 public:
  NameSink(bus::Clock& clock, std::vector<std::string>* names) : clock_(clock), names_(names) {}
  void deliver(bridge::Items items, Done done) override {
    delivery_ = clock_.after(std::chrono::milliseconds(1), [names = names_, items, done] {
      for (const auto& item : items) names->push_back(item->object.name);
      done({items.size(), {}, {}});
    });
  }
  void test(std::function<void(Status)>) override {}
  void announce(bridge::Message, std::function<void(Status)> done) override {
    test(std::move(done));
  }
  size_t most_items() const override { return 1; }
  size_t most_event_bytes() const override { return 1 << 20; }
  std::string target() const override { return "names"; }

 private:
  bus::Clock& clock_;
  std::vector<std::string>* names_;
  std::unique_ptr<bus::Timer> delivery_;
};

// The group "team" edits the namespace shop.
struct CredentialWorld : GuardWorld {
  using Reply = std::shared_ptr<gateway::FakeExchange>;
  static constexpr const char* kMaps = "/api/v1/namespaces/shop/configmaps";

  CredentialWorld() {
    put({{"rolebindings", "team", R"({"subjects":[{"kind":"Group","name":"team"}],
        "roleRef":{"kind":"ClusterRole","name":"edit"}})"}});
    start_gateway();
  }
  void start_gateway() {
    std::string name = fmt::format("gateway-{}", gateways.size());
    gateways.push_back(
        std::make_unique<sim::GatewayProgram>(host(name).ports(), client_options("gateway")));
  }
  void run(int seconds) { world.run_for(std::chrono::seconds(seconds)); }
  int64_t now() { return host("gateway-0").ports().clock.wall_seconds(); }

  // Its digests consist of `digit`, of the next digit, and of the one after that.
  gateway::Peer certificate(const std::string& user, char digit,
                            std::vector<std::string> groups = {"team"}) {
    auto digest = [&](int n) { return std::string(64, static_cast<char>(digit + n)); };
    token::Certificate made{user, digest(0), digest(1), digest(2), now()};
    gateway::Peer out{user, std::move(groups)};
    out.extra[token::kCredentialIdExtra].push_back("X509SHA256=" + made.fingerprint);
    out.extra[token::kCertificateExtra].push_back(made.details());
    return out;
  }
  gateway::Peer login(const std::string& user, std::vector<std::string> groups) {
    gateway::Peer out{user, std::move(groups)};
    out.extra[oidc::kIssuerExtra].emplace_back("https://id.example.com");
    out.extra[oidc::kLoginTimeExtra].push_back(std::to_string(now()));
    return out;
  }

  // Sends a request to the newest gateway. A peer with only a uid stands for that bearer token.
  Reply https(const gateway::Peer& peer, const std::string& target, const std::string& body = "",
              const gateway::Headers& headers = {}) {
    auto out = std::make_shared<gateway::FakeExchange>(body.empty() ? "GET" : "POST", target);
    out->r.body = body;
    out->r.headers.insert(headers.begin(), headers.end());
    out->r.headers.emplace("content-type", "application/json");
    out->r.peer = peer.user.empty() ? gateway::Peer() : peer;
    if (peer.user.empty()) out->r.headers.emplace("authorization", "Bearer " + peer.uid);
    gateways.back()->gateway().handle(out);
    EXPECT_TRUE(world.run_until([&] { return out->status != 0; })) << target;
    return out;
  }
  Reply watch(const gateway::Peer& peer) { return https(peer, std::string(kMaps) + "?watch=1"); }
  // Sends a request as a gateway does that lets the peer in.
  Got relay(const gateway::Peer& peer, wire::RequestT request) {
    request.on_behalf_of = identity(peer.user, peer.groups);
    for (const auto& [key, values] : peer.extra) {
      auto& extra = request.on_behalf_of->extra.emplace_back(std::make_unique<wire::ExtraT>());
      extra->key = key;
      extra->values = values;
    }
    return call(std::move(request), "gateway");
  }

  void subscribe(const gateway::Peer& peer, const std::string& name,
                 const gateway::Headers& headers = {}) {
    Reply reply = https(peer, "/apis/kubus.io/v1/namespaces/shop/subscriptions",
                        fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"kinds":["configmaps"],
        "target":{{"type":"Webhook","url":"https://example.org/in"}}}}}})",
                                    name),
                        headers);
    ASSERT_EQ(reply->status, 201) << reply->body;
  }
  // Returns why the store permits no delivery; "" if it does.
  std::string refusal(const std::string& name) {
    return get("subscriptions", "shop", name, "subscriptions").message();
  }
  void start_subscriptions() {
    bus::Ports ports = host("runner").ports();
    runner = std::make_unique<bridge::Subscriptions>(
        ports, client("subscriptions"), bridge::SubscriptionsOptions{.identity = "a"},
        [this, ports](bridge::TargetContext, const boost::json::value&,
                      const bridge::SecretData&) -> Result<std::unique_ptr<bridge::TargetSink>> {
          return std::unique_ptr<bridge::TargetSink>(
              std::make_unique<NameSink>(ports.clock, &delivered));
        });
  }

  // Creates the ConfigMap "guarded", and a Guard that deletes it after 20 s.
  void create_guarded(const gateway::Peer& peer) {
    guard_process = std::make_unique<controllers::testing::Process>(
        host("guards").ports(), client_options("controllers"),
        std::vector<std::string_view>{"guard"});
    wire::RequestT all = request(wire::Verb::Create, "configmaps", "shop", "");
    all.atomic = true;
    all.operations[0]->object = encode("configmaps", parse(R"({"metadata":{"name":"guarded"}})"));
    all.operations.push_back(
        std::move(request(wire::Verb::Create, "guards", "shop", "").operations[0]));
    all.operations[1]->object =
        encode("guards", parse(R"({"metadata":{"name":"g"},"spec":{"confirmSeconds":20}})"));
    Got created = relay(peer, std::move(all));
    ASSERT_TRUE(created) << created.message();
    run(3);
    ASSERT_EQ(guard().text("status.state"), "Watching");
  }

  std::vector<std::unique_ptr<sim::GatewayProgram>> gateways;
  std::vector<std::string> delivered;
  std::unique_ptr<bridge::Subscriptions> runner;
  std::unique_ptr<controllers::testing::Process> guard_process;
};

}  // namespace kubus::store::testing
