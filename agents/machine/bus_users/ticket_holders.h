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

#include "agents/machine/state/known_nodes.h"
#include "bus/kit/informer.h"

namespace kubus::machine {

// Returns why this machine can't run the server for tickets, or "" if it can.
std::string obstacle_to_tickets(const Layout& layout);

class TicketHolders {
 public:
  // Calls `on_change` after rules() has changed, or spare_listing() has become false for a machine.
  // `obstacle`: see obstacle_to_tickets().
  TicketHolders(bus::Ports ports, kit::Client& client, std::function<std::string()> obstacle,
                std::function<void()> on_change);
  TicketHolders(const TicketHolders&) = delete;

  // Follows the NodeCredentials after this revision, unless it follows them already.
  void follow(Revision after);
  // Returns whether the machine's tickets are all that it needs.
  bool spare_listing(const std::string& node) const { return unlisted_.contains(node); }
  // Ends all tickets so far.
  void end_all();
  // Not set if no server needs to accept tickets.
  const std::optional<AcceptedTickets>& rules() const { return rules_; }

 private:
  void on_event(const kit::EventView& event);
  void add(const std::string& node, const std::string& keys, Revision revision);
  void revoke(const std::string& node);
  bool can_serve();
  void on_check_timeout();
  void listen_to_next();
  void check_presence(const std::string& node);
  void list_all(const std::string& absent);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<std::string()> obstacle_;
  std::function<void()> on_change_;
  std::string last_obstacle_;
  std::optional<AcceptedTickets> rules_;
  std::map<std::string, std::string> holders_;  // the values of bus::kKeysAnnotation, by node
  // By node, with a timer while the machine isn't on the bus.
  std::map<std::string, std::unique_ptr<bus::Timer>> unlisted_;
  std::unique_ptr<kit::Feed> credentials_;
  std::unique_ptr<kit::Informer> nodes_;  // from the first ticket on
  std::unique_ptr<bus::Timer> check_;     // while there are rules
  // The machine whose heartbeat is awaited. They take turns, so the cost is the same at any size.
  std::string awaited_;
  std::unique_ptr<bus::Subscription> heartbeats_;
  bus::Duration silence_{};
  bool heard_ = false;
};

}  // namespace kubus::machine
