#include "agents/proxy/balancer/announcer.h"

#include <boost/json.hpp>

#include "bus/kit/reports.h"
#include "schemas/addresses/v1/loadbalancer_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::proxy {
namespace {

// The controller moves addresses when some heartbeats are missing. Nodes without addresses only
// have to be known.
constexpr std::chrono::milliseconds kHolding{250}, kIdle{5000};
constexpr int kTurnsToProbe = 4;
// Neighbours may miss the first announcement.
constexpr int kAnnouncements = 3;
constexpr std::chrono::milliseconds kConfirmWithin{500};

std::string_view node_of(const Object& address) {
  const auto* spec = address.as<addresses::v1::LoadBalancerAddress>()->spec();
  return spec ? text_of(spec->node()) : std::string_view();
}

bool belongs_to_gateway(const Object& address) {
  const auto* spec = address.as<addresses::v1::LoadBalancerAddress>()->spec();
  return spec && !text_of(spec->gateway()).empty();
}

}  // namespace

Announcer::Announcer(bus::Ports ports, Segment& segment, AnnouncerOptions options)
    : ports_(ports),
      segment_(segment),
      options_(std::move(options)),
      client_(ports, options_.client),
      addresses_(ports, client_,
                 {.kind = &schema::builtin_kind("kubus.io", "loadbalanceraddresses")}) {
  addresses_.on_change([this](const kit::Informer::Change&) { update(); });
  addresses_.on_synced([this] { update(); });
  addresses_.start();
}

void Announcer::update() {
  if (!addresses_.synced()) return;
  std::set<std::string> mine, of_gateways;
  for (const auto& [key, address] : addresses_.all()) {
    if (node_of(address) != options_.node) {
      yielded_.erase(key.second);
    } else if (!yielded_.contains(key.second)) {
      mine.insert(key.second);
      if (belongs_to_gateway(address)) of_gateways.insert(key.second);
    }
  }
  if (held_ != mine || of_gateways_ != of_gateways) {
    of_gateways_ = std::move(of_gateways);
    if (Status s = hold(mine); !s) {
      ports_.log.error(s.error().message);
      held_.reset();
      return arm(kIdle);
    }
    for (const std::string& address : mine) {
      if (!held_ || !held_->contains(address)) announcements_[address] = kAnnouncements;
    }
    held_ = std::move(mine);
    return arm({});
  }
  if (addresses_.all().empty()) return timer_.reset();
  if (!timer_) arm({});
}

// If the kernel refuses the rules of Gateways, Services still get their addresses.
Status Announcer::hold(const std::set<std::string>& addresses) {
  Status held = segment_.hold(addresses, of_gateways_);
  if (held || of_gateways_.empty()) return held;
  ports_.log.error("the addresses of Gateways need the kernel module nft_socket: " +
                   held.error().message);
  return segment_.hold(addresses, {});
}

void Announcer::arm(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { on_timeout(); });
}

void Announcer::on_timeout() {
  timer_.reset();
  if (!held_) return update();
  if (addresses_.all().empty()) return;
  std::chrono::milliseconds next = held_->empty() ? kIdle : kHolding;
  send_heartbeat(next);
  arm(next);
  announce();
  // A node that was separated from the network learns of its return from the neighbours first.
  for (const std::string& address : segment_.take_conflicts(*held_)) confirm(address);
  if (++turns_ % kTurnsToProbe != 0) return;
  for (const std::string& address : *held_) segment_.probe(address);
  for (const std::string& address : yielded_) confirm(address);
}

void Announcer::send_heartbeat(bus::Duration next) {
  auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(next).count();
  ports_.bus.publish(
      client_.subjects().heartbeat("balancer", options_.node),
      kit::encode_report(kit::Report::kBalancerHeartbeat,
                         boost::json::object{{"nextMs", ms}, {"networks", segment_.networks()}}));
}

void Announcer::announce() {
  for (auto at = announcements_.begin(); at != announcements_.end();) {
    if (held_->contains(at->first)) segment_.announce(at->first);
    bool last = --at->second == 0 || !held_->contains(at->first);
    at = last ? announcements_.erase(at) : std::next(at);
  }
}

// Asks the store who has the address now: the cache may be behind.
void Announcer::confirm(const std::string& address) {
  if (!impatient_) {
    kit::ClientOptions options = options_.client;
    options.timeout = kConfirmWithin;
    impatient_ = std::make_unique<kit::Client>(ports_, std::move(options));
  }
  impatient_->get({addresses_.options().kind, "", address},
                  [this, address](const Result<Object>& found) {
                    on_confirmed(address, found && node_of(*found) == options_.node);
                  });
}

void Announcer::on_confirmed(const std::string& address, bool mine) {
  if (!mine) {
    if (yielded_.insert(address).second)
      ports_.log.info("another machine has the load balancer address " + address);
  } else if (!yielded_.erase(address)) {
    ports_.log.warn("another machine uses the load balancer address " + address);
    announcements_[address] = 1;
  }
  update();
}

}  // namespace kubus::proxy
