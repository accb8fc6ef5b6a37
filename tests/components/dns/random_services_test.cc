// Random Services and EndpointSlices that a complete store accepts, beside a healthy Service: for
// the kernel's nftables and iptables, and for the DNS agent. Needs root.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sched.h>

#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>

#include "agents/dns/dns.h"
#include "agents/dns/zone/answer.h"
#include "agents/dns/zone/name.h"
#include "agents/proxy/mode.h"
#include "agents/proxy/proxy.h"
#include "agents/proxy/testing/network.h"
#include "services/controllers/testing/process.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::proxy {
namespace {

namespace json = boost::json;

// Objects with values at the limits, and with the healthy Service's addresses and names.
class Neighbour {
 public:
  explicit Neighbour(bus::Random& random) : random_(random) {}

  json::object service(const std::string& name) {
    json::object spec{{"ports", list(3, [&] { return port(true); })},
                      {"internalTrafficPolicy", one_of({"Cluster", "Local"})}};
    if (happens()) {
      spec["sessionAffinity"] = "ClientIP";
      spec["sessionAffinityConfig"] = {{"clientIP", {{"timeoutSeconds", one_of({1, 60, 86400})}}}};
    }
    spec["type"] =
        one_of({"ClusterIP", "NodePort", "LoadBalancer", "LoadBalancer", "ExternalName"});
    if (spec["type"] == "ExternalName") {
      spec["externalName"] = host_name();
    } else if (spec["type"] != "ClusterIP") {
      spec["externalTrafficPolicy"] = one_of({"Cluster", "Local"});
    } else if (happens()) {
      spec["clusterIP"] = "None";
    }
    if (happens()) spec["externalIPs"] = list(3, [&] { return address(); });
    if (spec["type"] == "LoadBalancer" && happens())
      spec["loadBalancerSourceRanges"] = list(4, [&] { return range(); });
    json::object notes;
    if (happens()) notes["kubus.io/dns-names"] = host_name();
    if (happens()) notes["kubus.io/address-from"] = one_of({"s0", "s1", "../default/web", ""});
    if (random_.below(8) == 0) notes["kubus.io/all-ports"] = "true";
    return {{"metadata", {{"name", name}, {"annotations", notes}}}, {"spec", spec}};
  }

  json::object status() {
    auto entry = [&] { return json::object{{"ip", address()}}; };
    return {{"status", {{"loadBalancer", {{"ingress", list(3, entry)}}}}}};
  }

  json::object slice(const std::string& name, const std::string& service) {
    json::value type = one_of({"IPv4", "IPv4", "IPv4", "IPv6", "FQDN"});
    auto endpoint = [&] {
      json::value at = one_of({"10.0.1.2", "10.0.2.2", "10.96.0.9", "255.255.255.255", "224.1.1.1",
                               "10.0.1.1", "0.0.0.1", "192.0.2.7"});
      if (type == "IPv6") at = one_of({"fd44::1", "::2", "ff05::1", "1::"});
      if (type == "FQDN") at = "db.example.com";
      json::object out{{"addresses", json::array{at}},
                       {"nodeName", one_of({"n1", "n2"})},
                       {"conditions", {{"ready", !happens()}, {"terminating", happens()}}}};
      if (happens()) out["hostname"] = one_of({"web", "10-0-1-2", std::string(63, 'h')});
      return out;
    };
    json::object labels{{"kubernetes.io/service-name", service}};
    return {{"metadata", {{"name", name}, {"labels", labels}}},
            {"addressType", type},
            {"endpoints", list(6, endpoint)},
            {"ports", list(3, [&] { return port(false); })}};
  }

 private:
  bool happens() { return random_.below(3) == 0; }
  json::value one_of(const json::array& values) { return values[random_.below(values.size())]; }
  json::array list(uint64_t max, const std::function<json::value()>& element) {
    json::array out;
    for (uint64_t n = 1 + random_.below(max); n > 0; --n) out.push_back(element());
    // The names of ports must differ.
    for (size_t i = 0; i < out.size(); ++i) {
      if (out[i].is_object() && out[i].as_object().contains("port"))
        out[i].as_object()["name"] = std::string(1 + 31 * i, 'p');
    }
    return out;
  }
  json::value port(bool of_service) {
    return json::object{{"port", one_of({1, 53, 80, 80, of_service ? 30080 : 8080, 65535})},
                        {"protocol", one_of({"TCP", "TCP", "TCP", "UDP", "SCTP"})}};
  }
  json::value address() {
    return one_of({"10.96.0.9", "10.96.0.9", "203.0.113.7", "203.0.113.8", "255.255.255.255",
                   "224.1.1.1", "0.0.0.1", "fd96::9", "192.0.2.1"});
  }
  json::value range() {
    return one_of({"0.0.0.0/0", "0.0.0.0/1", "128.0.0.0/1", "255.255.255.255/32", " 10.0.0.0/8 ",
                   "10.0.0.0/24", "10.0.1.0/24", "10.0.0.7/8", "::/0", "fd00::/8"});
  }
  json::value host_name() {
    std::string label(63, 'a');
    return one_of({"web", "web.default.svc.k", "web.default.svc.k.", "s0.other.svc.k", "a..b",
                   "a\tb\nc", "*", label + "a",
                   fmt::format("{0}.{0}.{0}.{1}", label, label.substr(2))});
  }

  bus::Random& random_;
};

// Spoils the commands with one port, so that the real programs refuse them.
class Spoiler : public Dataplane {
 public:
  static constexpr int kPort = 46667;
  explicit Spoiler(Dataplane& real) : real_(real) {}
  void apply(std::string commands, std::function<void(Status)> done) override {
    real_.apply(spoiled(std::move(commands)), std::move(done));
  }
  void check(std::string commands, std::function<void(Status)> done) override {
    real_.check(spoiled(std::move(commands)), std::move(done));
  }
  void on_foreign_change(std::function<void()>) override {}

 private:
  static std::string spoiled(std::string commands) {
    size_t at = commands.find(std::to_string(kPort));
    return at == std::string::npos ? commands : commands.insert(at, "9");
  }
  Dataplane& real_;
};

class RandomServices : public ::testing::TestWithParam<Mode> {
 protected:
  void SetUp() override {
    if (::unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "no network namespace of its own";
    testing::run("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward");
    a_.connect("pod-a", "10.0.1.1", "10.0.1.2");
    b_.connect("pod-b", "10.0.2.1", "10.0.2.2");
    client_.connect("uplink", "192.0.2.1", "192.0.2.2");
    testing::run("ip route add default via 192.0.2.2");
    ASSERT_TRUE(w_.create("namespaces", "", R"({"metadata":{"name":"other"}})"));
    ASSERT_TRUE(w_.create_node("n1"));
    add("default", "web", R"("clusterIP":"10.96.0.9","ports":[{"port":80}])", 8080);
    ASSERT_TRUE(w_.create("services", "default",
                          R"({"metadata":{"name":"peers"},"spec":{"clusterIP":"None"}})"));
    start();
  }

  void start() {
    proxy_.reset();
    dns_.reset();
    adapter_ = make_adapter(
        GetParam(), ports_, loop_,
        {.name = "kubus-t", .pod_cidr = "10.0.0.0/16", .service_cidr = "10.96.0.0/16"});
    spoiler_.emplace(*adapter_.dataplane);
    proxy_.emplace(ports_, *adapter_.rules, *spoiler_,
                   ProxyOptions{.client = w_.client_options("proxy:n1"),
                                .node = "n1",
                                .internal = {*ip::parse_range("10.96.0.0/16")}});
    zone_.emplace("k");
    answers_.emplace(*zone_);
    dns_.emplace(ports_, *zone_,
                 dns::DnsOptions{.client = w_.client_options("dns:n1"),
                                 .kept = dns::from_text(names_).value(),
                                 .serve = [](const std::string&) { return Status(); },
                                 .keep = [this](const dns::Kept& now) { names_ = to_text(now); },
                                 .all_ports = true});
  }

  void add(const std::string& ns, const std::string& name, const std::string& spec, int port) {
    auto made = w_.create(
        "services", ns, fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{{}}}}})", name, spec));
    ASSERT_TRUE(made) << made.message();
    lead(ns, name, "10.0.1.2", port);
  }
  void lead(const std::string& ns, const std::string& name, const std::string& address, int port) {
    w_.remove("endpointslices", ns, name);
    auto made = w_.create(
        "endpointslices", ns,
        fmt::format(
            R"({{"metadata":{{"name":"{0}","labels":{{"kubernetes.io/service-name":"{0}"}}}},)"
            R"("addressType":"IPv4","endpoints":[{{"addresses":["{1}"]}}],"ports":[{{"port":{2}}}]}})",
            name, address, port));
    ASSERT_TRUE(made) << made.message();
  }

  // Moves the healthy Services to the other Pod, and expects that connections and names follow.
  void expect_healthy_change() {
    uses_b_ = !uses_b_;
    std::string address = uses_b_ ? "10.0.2.2" : "10.0.1.2";
    for (const char* name : {"web", "peers"}) lead("default", name, address, 8080);
    w_.world.run_for(std::chrono::seconds(6));
    for (const testing::Namespace* from :
         {&a_, &client_, static_cast<testing::Namespace*>(nullptr)})
      EXPECT_EQ(testing::ask(from, "10.96.0.9", 80).substr(0, 2), uses_b_ ? "b " : "a ");
    EXPECT_TRUE(resolves("web.default.svc.k", "10.96.0.9"));
    EXPECT_TRUE(resolves("peers.default.svc.k", address));
  }

  bool resolves(const std::string& name, const std::string& address) {
    std::string wire = dns::wire_name(name);
    auto reply = answers_->find({wire, static_cast<uint16_t>(dns::RecordType::kA)}).reply;
    return reply && reply->answers == 1 &&
           reply->records.ends_with(as_text(ip::bytes_of(*ip::parse_address(address))));
  }

  void ask_for_all_names() {
    for (const auto& [service, records] : zone_->services()) {
      for (const dns::Record& record : *records) {
        std::string wire = dns::wire_name(record.name);
        if (wire.empty()) continue;
        auto answer = answers_->find({wire, dns::kTypeAny});
        EXPECT_TRUE(answer.reply) << record.name;
      }
    }
  }

  std::string problems() {
    std::string out;
    for (const json::value& one : w_.list("problems", "", "", "spec.reason=NotServed").items)
      out += one.at_pointer("/metadata/name").as_string().c_str();
    return out;
  }

  store::testing::StoreWorld w_{::testing::FLAGS_gtest_random_seed + 1U};
  bus::Ports ports_ = w_.host("node").ports();
  controllers::testing::Process controllers_{
      w_.host("controllers").ports(), w_.client_options("controllers"), {"problems"}};
  testing::Namespace a_, b_, client_;
  testing::Server server_a_{&a_, "a"}, server_b_{&b_, "b"};
  boost::asio::io_context loop_;
  Adapter adapter_;
  std::optional<Spoiler> spoiler_;
  std::optional<Proxy> proxy_;
  std::optional<dns::Zone> zone_;
  std::optional<dns::Answers> answers_;
  std::optional<dns::Dns> dns_;
  std::string names_;  // the copy on disk
  bool uses_b_ = false;
};
INSTANTIATE_TEST_SUITE_P(Modes, RandomServices, ::testing::Values(Mode::kNftables, Mode::kIptables),
                         [](const auto& info) { return std::string(name_of(info.param)); });

// --gtest_random_seed chooses other objects.
TEST_P(RandomServices, HarmNoHealthyService) {
  Neighbour neighbour(ports_.random);
  int accepted = 0;
  for (int round = 0; round < 15 && !HasFailure(); ++round) {
    for (int i = 0; i < 6; ++i) {
      std::string name = fmt::format("s{}", ports_.random.below(12));
      std::string slice = fmt::format("{}-{}", name, ports_.random.below(2));
      w_.remove("services", "other", name);
      w_.remove("endpointslices", "other", slice);
      accepted += bool(w_.create("services", "other", serialize(neighbour.service(name)))) &&
                  w_.create("endpointslices", "other", serialize(neighbour.slice(slice, name)));
      w_.patch("services", "other", name, serialize(neighbour.status()), "status");
    }
    if (round % 5 == 4) start();
    SCOPED_TRACE(round);
    expect_healthy_change();
    ask_for_all_names();
  }
  EXPECT_GT(accepted, 30);
}

TEST_P(RandomServices, ARefusedOneHasAProblemUntilItIsRepaired) {
  add("other", "bad",
      R"("type":"LoadBalancer","externalIPs":["203.0.113.7"],"ports":[{"port":80}])",
      Spoiler::kPort);
  for (int run = 0; run < 2; ++run) {
    start();
    expect_healthy_change();
    w_.world.run_for(std::chrono::seconds(200));
    EXPECT_EQ(problems(), "service.bad");
  }
  lead("other", "bad", "10.0.1.2", 8080);
  expect_healthy_change();
  EXPECT_EQ(problems(), "");
  EXPECT_EQ(testing::ask(&client_, "203.0.113.7", 80), "a 10.0.1.1");
}

TEST(RefusalEvents, AProxyCanWriteOnlyThoseOfItsNode) {
  store::testing::StoreWorld w{1};
  // Returns a letter for each write that the store accepts from the proxy of n1.
  auto accepted_writes = [&](const std::string& name) {
    std::string event = fmt::format(
        R"({{"metadata":{{"name":"{}"}},"involvedObject":{{"namespace":"default"}}}})", name);
    std::string out = w.create("events", "default", event, "proxy:n1") ? "c" : "";
    if (out.empty() && !w.create("events", "default", event)) return std::string("invalid");
    if (w.patch("events", "default", name, R"({"message":"x"})", "", "proxy:n1")) out += "p";
    if (w.remove("events", "default", name, "proxy:n1")) out += "d";
    return out;
  };
  EXPECT_EQ(accepted_writes("rules-refused.n1.uid"), "cpd");
  for (const char* name :
       {"rules-refused.n2.uid", "rules-refused.n1.example.uid", "web.17ab", "n1"})
    EXPECT_EQ(accepted_writes(name), "") << name;
}

}  // namespace
}  // namespace kubus::proxy
