// The machines that got tickets since this process started, and that the server for nodes therefore
// doesn't need to list. Loop thread only.
//
// Invariant: the rules admit no ticket whose NodeCredential is gone. They admit only tickets whose
// creation this process has seen, and it follows the NodeCredentials without a gap from there on.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "bus/kit/informer.h"
#include "bus/nats/tickets.h"

namespace kubus::machine {

class TicketHolders {
 public:
  // Calls `on_change` after rules() has changed, or spare_listing() has become false for a machine.
  TicketHolders(bus::Ports ports, kit::Client& client, std::function<void()> on_change);
  TicketHolders(const TicketHolders&) = delete;

  // Follows the NodeCredentials after this revision, unless it follows them already.
  void follow(Revision after);
  // Returns whether the machine's tickets are all that it needs.
  bool spare_listing(const std::string& node) const { return unlisted_.contains(node); }
  // Ends the machine's tickets, if it has any.
  void revoke(const std::string& node);
  // Not set if no server needs to accept tickets.
  const std::optional<bus::TicketRules>& rules() const { return rules_; }

 private:
  void on_event(const kit::EventView& event);
  void on_expired();
  void check_presence(const std::string& node);
  void list_all(const std::string& absent);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<void()> on_change_;
  std::optional<bus::TicketRules> rules_;
  std::map<std::string, bus::AgentKeys> holders_;  // by node
  // By node, with a timer while the machine isn't on the bus.
  std::map<std::string, std::unique_ptr<bus::Timer>> unlisted_;
  std::unique_ptr<kit::Feed> credentials_;
  std::unique_ptr<kit::Informer> nodes_;  // from the first ticket on
};

}  // namespace kubus::machine
