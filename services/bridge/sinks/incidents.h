// Decides when people get which message, so that one incident is one conversation. Pure.
//
// - A Problem that returns soon after its end is reported once more, as flapping. After that, only
//   an unusually long outage, a worse one and the final end are reported.
// - A route's failing requests are part of the outage of a workload in its namespace, unless they
//   last.
// - The Problems that follow the loss of a machine are reported together, if they last. Their ends
//   wait for each other.
//
// Invariant: no end is reported for a Problem that is known to be open again.
// Invariant: each Problem that stays open is reported, and so is the end of each reported one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bus/ports/clock.h"
#include "services/bridge/sinks/message.h"

namespace kubus::bridge {

class Incidents {
 public:
  // Takes the messages in the order of their revisions. `age`: how long ago the change happened.
  void add(Message message, bus::Instant now, bus::Duration age);
  // Postpones the recoveries that are due in namespaces whose visitors get errors, and those that a
  // machine's loss may just have outdated, each for a limited time. Call it before take_due().
  void doubt_recoveries(const std::function<bool(const std::string& ns)>& fails, bus::Instant now);
  // Removes and returns the messages that are due. They count as reported from then on.
  std::vector<Message> take_due(bus::Instant now);
  // Returns when take_due() will have something; nullopt if nothing is held back.
  std::optional<bus::Instant> next_due() const;
  // Returns the first revision whose message is held back. A new process must start before it.
  std::optional<Revision> first_held() const;

 private:
  struct Held {
    Message message;
    bus::Instant due;
    bool only_if_lasting = false;  // an opening that is dropped if its Problem ends first
    std::optional<bus::Instant> doubted = {};  // since when an ending has been postponed
  };
  // The recent Problems of one subject.
  struct Incident {
    std::optional<Held> opening, ending;
    std::optional<bus::Instant> opened, ended;  // the latest Problem is open until `ended` is set
    Revision recovery;                          // of the latest end, if that was a recovery
    bus::Duration longest{};
    std::set<std::string> reasons;
    bool reported = false;  // the last message that people got was an opening
    bool critical = false, flapping = false;
    bool of_loss = false, of_node = false, of_workload = false;
  };

  void open(Incident* incident, Message message, bus::Instant at);
  void end(Incident* incident, Message message, bus::Instant at, bus::Instant now);
  void release(Incident* incident);
  bool follows_loss(const Message& message, bus::Instant at) const;
  bool precedes_fresh_loss(const Incident& incident, bus::Instant now) const;
  bool echoes_outage(const Message& message) const;
  std::optional<bus::Instant> end_of_loss() const;

  std::map<std::string, Incident> incidents_;
  std::vector<Message> ready_;
  std::optional<bus::Instant> loss_changed_;  // when a machine was last lost, or returned
  std::optional<bus::Instant> lost_at_;       // when one was last lost
  bus::Instant digest_at_;                    // when its consequences are next reported
};

}  // namespace kubus::bridge
