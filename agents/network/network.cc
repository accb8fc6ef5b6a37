#include "agents/network/network.h"

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_range.h"

namespace kubus::network {
namespace {

// Changes arrive in groups, and those that this agent makes are reported to it, too.
constexpr bus::Duration kCollect = std::chrono::milliseconds(100);
constexpr bus::Duration kRetryAfter = std::chrono::seconds(10);

std::optional<ip::Address> internal_address(const Object& node, ip::Family family) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!status || !status->addresses()) return std::nullopt;
  for (const auto* a : *status->addresses()) {
    auto address = ip::parse_address(text_of(a->address()));
    if (text_of(a->type()) == "InternalIP" && address && address->family == family) return address;
  }
  return std::nullopt;
}

// nullopt: the Node lacks an IPv4 address or Pod range.
std::optional<Machine> machine_of(const Object& node) {
  auto address = internal_address(node, ip::Family::kV4);
  auto pods = agents::pod_range_of(node, ip::Family::kV4);
  if (!address || !pods) return std::nullopt;
  return Machine{*address, *pods, agents::pod_range_of(node, ip::Family::kV6),
                 internal_address(node, ip::Family::kV6)};
}

}  // namespace

Network::Network(bus::Ports ports, Kernel& kernel, NetworkOptions options)
    : ports_(ports),
      kernel_(kernel),
      options_(std::move(options)),
      client_(ports, options_.client),
      nodes_(ports, client_, {.kind = &schema::builtin_kind("", "nodes")}),
      machines_(std::move(options_.kept)) {
  kernel_.on_change([this] { arm(); });
  nodes_.on_change([this](const kit::Informer::Change& c) { on_node(c); });
  nodes_.on_synced([this] { on_synced(); });
  nodes_.start();
  if (!machines_.empty()) arm();
}

// Drops what was deleted in the meantime. This machine's own Node may be missing for a moment, when
// it registers again; the network of its Pods doesn't depend on that.
void Network::on_synced() {
  std::erase_if(machines_, [this](const auto& m) {
    return m.first != options_.cluster.node && !nodes_.find("", m.first);
  });
  if (options_.keep) options_.keep(machines_);
  arm();
}

void Network::on_node(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any) return;
  std::string name(any.name());
  auto machine = change.now ? machine_of(change.now) : std::nullopt;
  auto known = machines_.find(name);
  if (machine) {
    if (known != machines_.end() && known->second == *machine) return;
    machines_[name] = *machine;
  } else {
    if (known == machines_.end() || name == options_.cluster.node) return;
    machines_.erase(known);
  }
  if (!nodes_.synced()) return;
  if (options_.keep) options_.keep(machines_);
  arm();
}

void Network::arm() {
  if (!timer_) timer_ = ports_.clock.after(kCollect, [this] { update(); });
}

void Network::update() {
  timer_.reset();
  retry_timer_.reset();
  State wanted = plan(options_.cluster, machines_,
                      [this](const ip::Address& address) { return kernel_.path_to(address); });
  Status done = carry_out(wanted, kernel_);
  size_t nodes = 0;
  for (const auto& [range, route] : wanted.routes) nodes += range.family() == ip::Family::kV4;
  report(done, nodes);
  if (!done) retry_timer_ = ports_.clock.after(kRetryAfter, [this] { update(); });
}

void Network::report(const Status& status, size_t routes) {
  std::string trouble = status ? "" : status.error().message;
  if (!status && trouble != trouble_) ports_.log.warn("Pods don't reach all others: " + trouble);
  bool news = routes != routes_ || (status && !trouble_.empty());
  if (status && news)
    ports_.log.info("Pods reach those of " + std::to_string(routes) + " other nodes");
  trouble_ = std::move(trouble);
  routes_ = routes;
}

}  // namespace kubus::network
