// Slows down programs that write without end, so that one fault can't flush the history: those that
// rewrite one object again and again, alone or against each other, and controllers that keep
// creating objects. Each such series of writes has an account. A write adds one to its debt; time
// and changes of other objects, which explain the write, reduce it. Above a limit the brake engages
// for a term, in which only one write passes now and then. People are never slowed down.
// Loop thread only. In memory: a new leader starts without debts.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "bus/ports/ports.h"
#include "services/store/state/view.h"

namespace kubus::store {

class Brake {
 public:
  struct Write {
    const Object& object;  // after the change
    ChangeType type = ChangeType::kModified;
    bool deletes = false;  // the request is a delete, which is never refused
    std::string_view actor;
    std::string_view user;  // on whose behalf the actor writes; "" : its own
    std::string_view request_id;
  };
  // A series of writes that is being slowed down, or was some minutes ago.
  struct Report {
    std::string what;  // "rewrites ingress/web in namespace shop again and again"
    std::vector<std::string> writers;
    std::string target;  // the object that is rewritten, or owns the new ones: "ingress/web"; or ""
    std::string ns;
    uint64_t refused = 0;
  };

  // Counts the write, or returns kTooManyRequests with a delay. `view` has the object's owners.
  Status admit(const Write& write, const View& view, const bus::Ports& ports);
  // Sorted by `what`.
  std::vector<Report> reports(bus::Instant now) const;

 private:
  static constexpr size_t kCounters = 512;
  // Counts of changes, by a hash. A collision only gives more credit.
  using Counters = std::array<uint64_t, kCounters>;

  struct Series;
  // Exists for accounts that are near their limit.
  struct Trouble {
    Report report;
    std::map<std::string, int64_t> writes;  // by writer
    int terms = 0;
    bus::Instant term_ends, next_write;
    std::string request_id;  // of the last write that passed
  };
  struct Account {
    double debt = 0;
    double heat = 0;            // like the debt, but only time reduces it
    uint64_t changes_seen = 0;  // Series::changes at the last write
    int64_t generation = 0;
    bus::Instant written, expires;
    std::shared_ptr<Trouble> trouble;
  };

  Series rewrites_of(const Write& write, bool by_component) const;
  Series creations_of(const Write& write, const View& view) const;
  Account& account_of(const Series& series, bus::Instant now);
  static Status charge(Account& account, const Series& series, const Write& write,
                       const bus::Ports& ports);
  static Status hold_back(Account& account, const Series& series, const Write& write,
                          const bus::Ports& ports);
  void count_change(const Object& object, bool from_outside);
  void drop_expired(bus::Instant now);

  std::unordered_map<uint64_t, Account> accounts_;  // by a hash of the series
  std::deque<uint64_t> to_check_;                   // the keys of `accounts_`
  uint64_t changes_ = 0;
  Counters changes_in_namespace_{}, changes_of_kind_{}, outside_changes_in_namespace_{};
};

}  // namespace kubus::store
