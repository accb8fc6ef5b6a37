#include "tests/bench/fleet/machine.h"

#include "agents/dns/dns.h"
#include "agents/images/catalog.h"
#include "agents/ingress/controller.h"
#include "agents/ingress/testing/dataplane.h"
#include "agents/kubelet/hollow_nodes.h"
#include "agents/machine/join/keeper.h"
#include "agents/machine/join/range_keeper.h"
#include "agents/network/network.h"
#include "agents/network/testing/kernel.h"
#include "agents/proxy/balancer/announcer.h"
#include "agents/proxy/nft/table.h"
#include "agents/proxy/policy/enforcer.h"
#include "agents/proxy/proxy.h"
#include "bus/metrics/metrics.h"
#include "bus/nats/nats_bus.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/options/program.h"

namespace kubus::bench {
namespace {

// The connection of one process, which counts its traffic.
class Connection final : public bus::Bus {
 public:
  Connection(bus::Host& host, Traffic& traffic, const bus::Credentials& credentials,
             bool serves_metrics)
      : host_(host),
        traffic_(traffic),
        client_{ClusterName(credentials.cluster), Actor(credentials.actor)},
        bus_(host.connect(credentials)) {
    ++traffic_.connections;
    states_ = bus_->watch_state([this](bus::BusState) { on_state(); });
    if (!serves_metrics) return;
    auto subject = metrics::subject_of(bus::Subjects(client_.cluster), credentials.actor);
    scrapes_ = counted(bus::Pattern::given(subject.str()), [](const bus::Message&) {});
  }

  bus::Ports ports() {
    bus::Ports all = host_.ports();
    return {*this, all.clock, all.random, all.log, all.workers, all.kinds};
  }
  const kit::ClientOptions& client() const { return client_; }

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) override {
    if (!bus_->publish(subject, payload, reply)) return false;
    ++traffic_.sent;
    traffic_.sent_bytes += std::ssize(subject.str()) + std::ssize(payload);
    return true;
  }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern, Handler f) override {
    return counted(pattern, std::move(f));
  }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler f) override {
    return bus_->watch_state(std::move(f));
  }
  bool connected() const override { return bus_->connected(); }
  size_t max_payload() const override { return bus_->max_payload(); }

 private:
  std::unique_ptr<bus::Subscription> counted(const bus::Pattern& pattern, Handler f) {
    ++traffic_.subscriptions;
    std::shared_ptr<Traffic> traffic(&traffic_, [](Traffic* t) { --t->subscriptions; });
    bool replies = pattern.str().find(".reply.") != std::string::npos;
    return bus_->subscribe(pattern, [traffic, replies, f = std::move(f)](bus::Message message) {
      auto bytes = static_cast<int64_t>(message.subject.size() + message.payload.size());
      ++traffic->received;
      traffic->received_bytes += bytes;
      if (!replies) traffic->event_bytes += bytes;
      f(std::move(message));
    });
  }

  void on_state() {
    bool now = bus_->connected();
    if (std::exchange(was_connected_, now) == now) return;
    traffic_.connected += now ? 1 : -1;
    traffic_.losses += now ? 0 : 1;
  }

  bus::Host& host_;
  Traffic& traffic_;
  kit::ClientOptions client_;
  std::unique_ptr<bus::NatsBus> bus_;
  bool was_connected_ = false;
  std::unique_ptr<bus::Subscription> states_, scrapes_;
};

class AnyRules final : public proxy::Dataplane {
 public:
  explicit AnyRules(bus::Clock& clock) : clock_(clock) {}
  void apply(std::string, std::function<void(Status)> done) override {
    timer_ = clock_.after({}, [done = std::move(done)] { done({}); });
  }
  void on_foreign_change(std::function<void()>) override {}

 private:
  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> timer_;
};

class EmptySegment final : public proxy::Segment {
 public:
  Status hold(const std::set<std::string>&, const std::set<std::string>&) override { return {}; }
  void announce(const std::string&) override {}
  void probe(const std::string&) override {}
  std::set<std::string> take_conflicts(const std::set<std::string>&) override { return {}; }
  std::string networks() const override { return ""; }
};

// The bench imports no images, so nothing calls it.
class NoImages final : public images::LocalImages {
 public:
  agents::ContentStore::Contents contents_of(const std::string&) const override { return {}; }
  void list(std::function<void(Result<std::vector<agents::NamedImage>>)>) override {}
  void remove(const std::string&, std::function<void(Status)>) override {}
};

class Machine {
 public:
  Machine(bus::Host& host, Traffic& traffic, machine::Layout layout, machine::ClusterConfig config)
      : host_(host), traffic_(traffic), layout_(std::move(layout)), config_(std::move(config)) {
    start_kubelet();
    start_proxy();
    start_others();
  }
  Machine(const Machine&) = delete;
  ~Machine() {
    while (!parts_.empty()) parts_.pop_back();
  }

 private:
  template <class T, class... Arguments>
  T& add(Arguments&&... arguments) {
    auto part = std::make_shared<T>(std::forward<Arguments>(arguments)...);
    parts_.push_back(part);
    return *part;
  }

  Connection& connect(const std::string& agent, bool serves_metrics = true) {
    auto credentials = bus::read_credentials(layout_.credentials(agent + ":" + config_.node));
    KUBUS_CHECK(credentials.ok());
    return add<Connection>(host_, traffic_, *credentials, serves_metrics);
  }

  void start_kubelet() {
    Connection& link = connect("kubelet");
    auto& fakes = add<kubelet::HollowMachine>(link.ports().clock);
    kubelet::KubeletOptions options;
    options.client = link.client();
    options.node.name = config_.node;
    options.node.address = config_.address;
    options.node.version = version();
    options.node.machine = kubelet::HollowOptions::hollow_machine();
    options.node.machine.hostname = config_.node;
    options.list_every = kubelet::HollowOptions().list_every;
    add<kubelet::Kubelet>(link.ports(), fakes.runtime, fakes.network, options);
    // The server of byte streams, which it lacks, receives these.
    parts_.push_back(
        link.subscribe(bus::Subjects(options.client.cluster).node_commands(NodeName(config_.node)),
                       [](const bus::Message&) {}));

    Connection& own = connect("kubelet", false);
    auto& ranges = add<machine::RangeKeeper>(own.ports(), own.client(), config_, layout_);
    add<machine::NodeKeeper>(
        own.ports(),
        machine::NodeKeeperEdges{
            .disk = machine::real_disk(),
            .on_node = [&ranges](const Object& node) { ranges.on_node(node); }},
        machine::NodeKeeperOptions{own.client(), layout_, config_.node, true, "simulated"});
  }

  void start_proxy() {
    Connection& link = connect("proxy");
    bus::Ports ports = link.ports();
    add<proxy::Proxy>(ports, add<proxy::Table>(proxy::RuleOptions()), add<AnyRules>(ports.clock),
                      proxy::ProxyOptions{.client = link.client(), .node = config_.node});
    add<proxy::Enforcer>(ports, add<AnyRules>(ports.clock),
                         proxy::EnforcerOptions{.client = link.client(), .node = config_.node});
    add<proxy::Announcer>(ports, add<EmptySegment>(),
                          proxy::AnnouncerOptions{link.client(), config_.node});
  }

  void start_others() {
    Connection& names = connect("dns");
    add<dns::Dns>(
        names.ports(), add<dns::Zone>("cluster.local"),
        dns::DnsOptions{.client = names.client(), .serve = [](auto&) { return Status(); }});

    // Without a range of Pods it plans no routes, of which 1,000 machines would have a million.
    Connection& routes = connect("network");
    add<network::Network>(
        routes.ports(), add<network::testing::FakeKernel>(),
        network::NetworkOptions{.client = routes.client(), .cluster = {.node = config_.node}});

    Connection& front = connect("ingress");
    add<ingress::Controller>(
        front.ports(), add<ingress::testing::FakeHaproxy>(front.ports().clock),
        ingress::ControllerOptions{front.client(), config_.node, {.address = config_.address}});

    Connection& catalog = connect("images");
    add<images::Catalog>(
        catalog.ports(), add<NoImages>(),
        images::CatalogOptions{catalog.client(), config_.node, config_.address + ":10270"});
  }

  bus::Host& host_;
  Traffic& traffic_;
  machine::Layout layout_;
  machine::ClusterConfig config_;
  std::vector<std::shared_ptr<void>> parts_;  // each uses only those before it
};

}  // namespace

Result<std::shared_ptr<void>> join_machine(bus::Host& host, Traffic& traffic,
                                           const machine::JoinRequest& request,
                                           const machine::Layout& layout,
                                           machine::ClusterConfig config) {
  if (Status s = machine::join_cluster(request, layout, &config); !s) return s.error();
  if (Status s = machine::write_config(layout, config); !s) return s.error();
  return std::shared_ptr<void>(std::make_shared<Machine>(host, traffic, layout, std::move(config)));
}

}  // namespace kubus::bench
