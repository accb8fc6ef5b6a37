#include "agents/machine/bus_users/ticket_holders.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::machine {
namespace {

// Until a machine counts as one that can't use its tickets, for example because of a firewall.
constexpr auto kMaxAbsence = std::chrono::seconds(10);

bool is_present(const Object& node) {
  if (!node) return false;
  const auto* status = node.as<core::v1::Node>()->status();
  if (status == nullptr || status->conditions() == nullptr) return true;
  return std::none_of(status->conditions()->begin(), status->conditions()->end(), [](auto* c) {
    return text_of(c->type()) == "Ready" && text_of(c->status()) == "Unknown";
  });
}

bus::AgentKeys keys_in(const kit::EventView& event) {
  const auto* bytes = event->metadata();
  if (bytes == nullptr || event.kind() == nullptr) return {};
  auto object = Object::from(*event.kind(), event.payload().part({bytes->data(), bytes->size()}));
  if (!object) return {};
  return bus::parse_keys(std::string(object->name()),
                         object->annotation(bus::kKeysAnnotation).value_or(""));
}

}  // namespace

TicketHolders::TicketHolders(bus::Ports ports, kit::Client& client, std::function<void()> on_change)
    : ports_(ports), client_(client), on_change_(std::move(on_change)) {}

void TicketHolders::follow(Revision after) {
  if (credentials_) return;
  credentials_ = std::make_unique<kit::Feed>(
      ports_, client_, bus::LaneId{"kubus.io", "nodecredentials"}, after,
      [this](const kit::EventView& event) { on_event(event); }, [this] { on_expired(); });
}

void TicketHolders::on_event(const kit::EventView& event) {
  std::string node = string_of(event->name());
  if (event->type() == wire::EventType::Deleted) return revoke(node);
  bus::AgentKeys keys = event->type() == wire::EventType::Added ? keys_in(event) : bus::AgentKeys();
  if (keys.empty()) return;
  holders_[node] = std::move(keys);
  unlisted_[node] = nullptr;
  if (!rules_) {
    rules_ = {.after = event.revision().value() - 1};
    on_change_();
  }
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

// Deletions may have been missed.
void TicketHolders::on_expired() {
  rules_.reset();
  holders_.clear();
  unlisted_.clear();
  on_change_();
  credentials_.reset();
}

void TicketHolders::revoke(const std::string& node) {
  auto holder = holders_.extract(node);
  if (!holder || !rules_) return;
  for (const auto& [actor, key] : holder.mapped()) rules_->revoked.insert(key);
  unlisted_.erase(node);
  on_change_();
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
