// Records refused requests and purges. Its size is limited: repeats are merged, each actor has a
// share, and dropped entries are counted. Its rows are written together with batches of changes,
// without a sync of their own. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/bytes.h"

namespace kubus::store {

// wire::Refusal.
struct AuditEntry {
  uint64_t sequence = 0;
  int64_t time_ns = 0, last_time_ns = 0;
  uint64_t count = 1;
  std::string actor, user, source, request_id;
  uint8_t verb = 0;  // wire::Verb
  std::string group, resource, ns, name, subresource;
  std::string reason;  // "" : it was not refused
  std::string message;

  size_t bytes() const;
};

struct AuditLimits {
  size_t entries = 4096;
  size_t bytes = 2 << 20;
  size_t shares = 8;  // each actor, or user on whose behalf one acts, gets up to 1/8 of both
  size_t text = 512;  // maximum bytes of any text
};

class AuditLog {
 public:
  explicit AuditLog(AuditLimits limits) : limits_(limits) {}

  // Loads a value of take_puts(), in the order of keys; ignores malformed ones.
  void load(ByteView value);
  void note(AuditEntry entry);

  // Returns entries after that sequence number, oldest first.
  std::vector<const AuditEntry*> after(uint64_t sequence, size_t limit) const;
  uint64_t dropped() const { return dropped_; }
  // Counts everything that was ever noted, also what is merged or dropped.
  uint64_t total() const;
  size_t size() const { return entries_.size(); }
  size_t bytes() const { return bytes_; }

  // Returns the rows that changed since the last call. Empty value: erased.
  struct Put {
    std::string key;
    Buffer value;
  };
  std::vector<Put> take_puts();
  bool has_puts() const { return !dirty_.empty(); }

 private:
  struct Share {
    std::set<uint64_t> sequences;
    size_t bytes = 0;
  };
  static std::string owner_of(const AuditEntry& entry);
  static std::string key_of(const AuditEntry& entry);
  void insert(AuditEntry entry);
  void drop_oldest_of(const std::string& owner);
  void make_room(const std::string& owner);
  // Updates the owner's share after an entry changed its size.
  void weigh(const std::string& owner, size_t before, size_t now);

  AuditLimits limits_;
  std::map<uint64_t, AuditEntry> entries_;
  std::map<std::string, uint64_t> by_key_;  // for merging repeats
  std::map<std::string, Share> shares_;
  std::set<std::pair<size_t, std::string>> by_size_;  // of shares
  std::set<uint64_t> dirty_;
  size_t bytes_ = 0;
  uint64_t next_ = 1, dropped_ = 0;
};

}  // namespace kubus::store
