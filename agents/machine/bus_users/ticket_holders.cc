#include "agents/machine/bus_users/ticket_holders.h"

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/rotations.h"
#include "agents/machine/state/usual_ports.h"
#include "bus/nats/ticket_history.h"
#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

// Until a machine counts as one that can't use its tickets, for example because of a firewall.
constexpr auto kMaxAbsence = std::chrono::seconds(10);
constexpr auto kCheckEvery = std::chrono::seconds(1);

// Returns the status of the condition Ready, or "" if there is none.
std::string_view readiness(const Object& node) {
  if (!node) return "";
  return status_of_condition(node.as<core::v1::Node>()->status(), "Ready");
}

bool is_present(const Object& node) {
  return node && readiness(node) != "Unknown";
}

// Returns the value of bus::kKeysAnnotation, or "" if the NodeCredential is gone or going.
std::string keys_in(const kit::EventView& event) {
  const auto* bytes = event->metadata();
  if (event->type() == wire::EventType::Deleted || bytes == nullptr || event.kind() == nullptr)
    return "";
  auto object = Object::from(*event.kind(), event.payload().part({bytes->data(), bytes->size()}));
  if (!object || object->terminating()) return "";
  return std::string(object->annotation(bus::kKeysAnnotation).value_or(""));
}

}  // namespace

std::string obstacle_to_tickets(const Layout& layout) {
  if (read_or_empty(layout.pki("ca.key")).empty()) return "pki/ca.key is missing";
  if (is_being_replaced(layout, kAuthority)) return "the CA is being replaced";
  if (exists(tickets_bus_config(layout))) return "";  // the server has the port
  auto config = read_config(layout);
  if (!config) return config.error().message;
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error().message;
  uint16_t port = bus::ticket_port(config->nodes_port);
  if (port == 0) return "--nodes-port leaves no port for them";
  // Some of these are open only at times.
  const uint16_t own[] = {config->api_port,
                          config->bus_port,
                          config->link_port,
                          config->queues_port,
                          config->stream_port,
                          kUsualProgramsPort,
                          *plane ? (*plane)->route_port : kUsualRoutePort};
  if (std::ranges::count(own, port) != 0 || free_port(config->address, port) != port)
    return "port " + std::to_string(port) + " has another use";
  return "";
}

TicketHolders::TicketHolders(bus::Ports ports, kit::Client& client,
                             std::function<std::string()> obstacle, std::function<void()> on_change)
    : ports_(ports),
      client_(client),
      obstacle_(std::move(obstacle)),
      on_change_(std::move(on_change)) {}

void TicketHolders::follow(Revision after) {
  if (credentials_) return;
  credentials_ = std::make_unique<kit::Feed>(
      ports_, client_, bus::LaneId{"kubus.io", "nodecredentials"}, after,
      [this](const kit::EventView& event) { on_event(event); },
      [this] {
        end_all();  // deletions may have been missed
        credentials_.reset();
      });
}

// The store drops the keys with each change that must end the tickets.
void TicketHolders::on_event(const kit::EventView& event) {
  std::string node = string_of(event->name()), keys = keys_in(event);
  if (auto held = holders_.find(node); held != holders_.end() && held->second != keys) revoke(node);
  if (event->type() == wire::EventType::Added && !bus::parse_keys(node, keys).empty() &&
      can_serve())
    add(node, keys, event.revision());
}

void TicketHolders::add(const std::string& node, const std::string& keys, Revision revision) {
  std::string history = string_in(boost::json::parse(keys), bus::kHistoryField);
  if (!rules_ || rules_->history != history) {
    end_all();
    rules_ = {{.after = revision.value() - 1}, history};
    check_ = ports_.clock.after(kCheckEvery, [this] { on_check_timeout(); });
    on_change_();
  }
  holders_[node] = keys;
  unlisted_[node] = nullptr;
  if (!nodes_) {
    nodes_ = std::make_unique<kit::Informer>(
        ports_, client_, kit::InformerOptions{.kind = &schema::builtin_kind("", "nodes")});
    nodes_->on_change([this](const kit::Informer::Change& change) {
      if (const Object& any = change.now ? change.now : change.before)
        check_presence(std::string(any.name()));
    });
    nodes_->start();
  }
  check_presence(node);
}

void TicketHolders::end_all() {
  rules_.reset();
  holders_.clear();
  unlisted_.clear();
  check_.reset();
  heartbeats_.reset();
  on_change_();
}

void TicketHolders::revoke(const std::string& node) {
  auto holder = holders_.extract(node);
  if (!holder || !rules_) return;
  if (holders_.empty()) return end_all();
  for (const auto& [actor, key] : bus::parse_keys(node, holder.mapped()))
    rules_->revoked.insert(key);
  unlisted_.erase(node);
  on_change_();
}

bool TicketHolders::can_serve() {
  std::string obstacle = obstacle_();
  if (!obstacle.empty() && obstacle != last_obstacle_)
    ports_.log.warn("tickets don't work here, so each join reloads the bus: " + obstacle);
  last_obstacle_ = obstacle;
  return obstacle.empty();
}

void TicketHolders::on_check_timeout() {
  if (!can_serve()) return end_all();
  check_ = ports_.clock.after(kCheckEvery, [this] { on_check_timeout(); });
  if (!heartbeats_ || heard_ || !unlisted_.contains(awaited_)) return listen_to_next();
  silence_ = ports_.bus.connected() ? silence_ + kCheckEvery : bus::Duration();
  if (silence_ >= kMaxAbsence) list_all(awaited_);
}

void TicketHolders::listen_to_next() {
  heartbeats_.reset();
  heard_ = false;
  silence_ = {};
  auto next = unlisted_.upper_bound(awaited_);
  for (size_t left = unlisted_.size(); left > 0 && !heartbeats_; --left, ++next) {
    if (next == unlisted_.end()) next = unlisted_.begin();
    if (readiness(nodes_->find("", next->first)).empty()) continue;  // its kubelet is yet to start
    awaited_ = next->first;
    heartbeats_ = ports_.bus.subscribe(
        bus::Pattern::given(client_.subjects().heartbeat("node", awaited_).str()),
        [this](const bus::Message&) { heard_ = true; });
  }
}

void TicketHolders::check_presence(const std::string& node) {
  auto found = unlisted_.find(node);
  if (found == unlisted_.end()) return;
  std::unique_ptr<bus::Timer>& timer = found->second;
  if (is_present(nodes_->find("", node))) return timer.reset();
  if (!timer) timer = ports_.clock.after(kMaxAbsence, [this, node] { list_all(node); });
}

// A reload costs the same for one machine and for all. Their tickets stay valid.
void TicketHolders::list_all(const std::string& absent) {
  ports_.log.warn("node " + absent +
                  " isn't on the bus; if it runs, check that it reaches the port for tickets");
  unlisted_.clear();
  on_change_();
}

}  // namespace kubus::machine
