// Keeps the kernel's rules up to date through a dataplane: one transaction at a time, with retries,
// and again after other programs changed them. Finds the objects that make it fail. Loop thread
// only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agents/proxy/dataplane.h"
#include "agents/proxy/refused/refusals.h"
#include "bus/ports/ports.h"

namespace kubus::proxy {

struct RuleWriterOptions {
  std::string what;  // the rules, for messages
  // Returns the commands for all changes since the last call, or with `whole` those that write all
  // rules whatever the kernel has; "" : nothing to do.
  std::function<std::string(bool whole)> commands;
  // Called after each transaction. May be empty.
  std::function<void(bool whole)> written;
  // Called to keep a copy of rules that the kernel has accepted: at once, unless changes keep
  // coming. May be empty.
  std::function<void()> keep;
  // Called to write that copy if the rules are lost while there are no commands, as after a start
  // without a bus. May be empty.
  std::function<void()> restore = {};
  // `commands` and the kept copy must leave out those for which is_refused() holds.
  Suspects suspects = {};
};

struct RuleWriterStats {
  uint64_t transactions = 0, failures = 0, foreign_changes = 0;
};

class RuleWriter {
 public:
  RuleWriter(bus::Ports ports, Dataplane& dataplane, RuleWriterOptions options);
  RuleWriter(const RuleWriter&) = delete;

  // Requests commands in the next loop turn, or after the current transaction: changes that come
  // together become one transaction.
  void arm(bus::Duration delay = {});
  // Writes all rules again. The dataplane's reports lead here.
  void on_foreign_change();

  // Calls `keep` as soon as that is allowed. Each transaction does so.
  void request_copy();

  // Whether the kernel refuses the rules of that object.
  bool is_refused(const std::string& key) const { return refusals_.contains(key); }
  // Call it after an object has changed or was deleted: a refused one is tried again.
  void on_change(const std::string& key) { refusals_.on_change(key); }

  // Whether the kernel has what the last transaction wrote.
  bool known() const { return known_; }
  const RuleWriterStats& stats() const { return stats_; }

 private:
  void on_turn();
  void on_applied(const Status& status, bool whole);
  void keep_if_due();

  bus::Ports ports_;
  Dataplane& dataplane_;
  RuleWriterOptions options_;
  std::unique_ptr<bus::Timer> timer_, keep_timer_;
  bus::Instant due_;  // of `timer_`
  bool busy_ = false, again_ = false, known_ = false, lost_ = false, needs_copy_ = false;
  int failures_ = 0;          // in a row
  bus::Instant restored_at_;  // after the last foreign change
  bus::Instant kept_at_;
  bus::Duration keep_pause_ = {};  // after the last copy
  RuleWriterStats stats_;
  Refusals refusals_;
};

}  // namespace kubus::proxy
