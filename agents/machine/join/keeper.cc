#include "agents/machine/join/keeper.h"

#include "agents/machine/join/membership.h"
#include "agents/machine/upgrade/order.h"

namespace kubus::machine {
namespace {

constexpr std::chrono::seconds kRepeatAfter{1}, kRenewAgainAfter{60}, kCheckEvery{3600};

}  // namespace

NodeKeeper::NodeKeeper(bus::Ports ports, NodeKeeperEdges edges, NodeKeeperOptions options)
    : ports_(ports),
      edges_(std::move(edges)),
      options_(std::move(options)),
      client_(ports, options_.client),
      nodes_(ports, client_,
             {.kind = node_key(options_.node).kind,
              .field_selector = "metadata.name=" + options_.node,
              .node = options_.node}) {
  nodes_.on_change([this](const kit::Informer::Change& change) {
    if (edges_.on_node && (change.before || change.now)) edges_.on_node(change.now);
  });
  nodes_.on_progress([this] {
    if (!upgrading_) check_order();
    if (renewal_order_) renewal_order_->on_node(nodes_.find("", options_.node));
  });
  // On the control plane's machines the supervisor renews the certificates.
  if (!options_.joined) {
    nodes_.start();
    return;
  }
  servers_.emplace(ports, client_.subjects(), edges_.disk, options_.layout);
  renewal_order_.emplace(ports_.clock, client_, agents::kRenewCertificateOrder,
                         [this](std::function<void()> done) {
                           confirm_ = std::move(done);
                           renew();
                         });
  announce();
}

void NodeKeeper::announce() {
  report_release(client_, options_.node, options_.digest, [this](const Result<Object>& answer) {
    if (answer) {
      nodes_.start();
      return renew();
    }
    if (answer.error().code == Code::kInvalid) return edges_.on_refused(answer.error());
    next_ = ports_.clock.after(kRepeatAfter, [this] { announce(); });
  });
}

void NodeKeeper::restore_address(const std::string& address) {
  // A node can't read its NodeCredential, but gets it as the answer to a patch.
  report_release(client_, options_.node, "", [this, address](const Result<Object>& credential) {
    if (!credential || !*credential) {
      restoring_ = ports_.clock.after(kRepeatAfter, [this, address] { restore_address(address); });
    } else if (credential->field("spec.address") != address) {
      lost_address_ = address;
      renew();
    }
  });
}

void NodeKeeper::renew() {
  if (std::exchange(renewing_, true)) return;
  auto done = [this, confirm = std::exchange(confirm_, nullptr), wanted = lost_address_](
                  const Result<bool>& renewed, const std::string& address) {
    renewing_ = false;
    if (renewed && address == lost_address_) lost_address_.clear();
    if (!renewed) ports_.log.error("certificate not renewed: " + renewed.error().message);
    if (renewed && *renewed) ports_.log.info("certificate renewed");
    // A CA that expires must not keep the node from getting the next one.
    bool follows = renewed || renewed.error().code == Code::kExpired;
    if (confirm && follows) confirm();
    if (!follows && !confirm_) confirm_ = confirm;
    const bool is_due = confirm_ || (!lost_address_.empty() && lost_address_ != wanted);
    const bool is_done = renewed && lost_address_.empty();
    auto wait = is_due ? kRepeatAfter : is_done ? kCheckEvery : kRenewAgainAfter;
    next_ = ports_.clock.after(wait, [this] { renew(); });
  };
  renew_for(lost_address_, [this, done, address = lost_address_](const Result<bool>& renewed) {
    if (renewed || address.empty() || renewed.error().code != Code::kForbidden)
      return done(renewed, address);
    // The certificate must not expire while the store refuses the address.
    ports_.log.error("address not restored: " + renewed.error().message);
    renew_for("", [done](const Result<bool>& plain) { done(plain, ""); });
  });
}

void NodeKeeper::renew_for(const std::string& address, const kit::Client::Done<bool>& done) {
  renew_membership(client_, edges_.disk, options_.layout, options_.node,
                   ports_.clock.wall_seconds(), done, address);
}

void NodeKeeper::check_order() {
  Object own = nodes_.find("", options_.node);
  if (!own || !own.annotation(kUpgradeOrder)) return upgrading_.reset();
  if (Status s = edges_.start_upgrade(); !s)
    ports_.log.error("upgrade not started: " + s.error().message);
  upgrading_ = ports_.clock.after(kRepeatAfter, [this] { check_order(); });
}

}  // namespace kubus::machine
