// The records of accesses (schemas/bus/audit.fbs), in the order of their sequences. Its rows share
// the table of the AuditLog. Loop thread only.
//
// When it is full, records older than a month give way first, and then the oldest of the largest
// share. Each user has one share for Secrets and one for byte streams. A share that has lost
// records begins with a Loss, so exactly those readers see it who have missed one.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "services/store/state/audit_puts.h"

namespace kubus::wire {
struct AccessRecordT;
}

namespace kubus::store {

struct AccessOptions {
  bool records = false;
  size_t bytes = 16 << 20;
};

class AccessLog {
 public:
  explicit AccessLog(AccessOptions options = {}) : options_(options) {}

  // Loads a value of take_puts(). Returns false for others.
  bool load(ByteView value);
  // Call once this store leads. Records that the option has changed, if it has.
  void lead(int64_t now_ns);

  bool records() const { return options_.records; }
  // False without a majority, and while too many records wait for the disk.
  bool can_add() const;
  // Returns the record's sequence. A further page of a list or an archive has the record of an
  // equal request of the last minute, if there is one.
  uint64_t add(wire::AccessRecordT record, bool further_page);

  // Returns durable records after that sequence.
  std::vector<Payload> after(uint64_t sequence, size_t max_bytes) const;
  uint64_t durable() const { return durable_; }
  bool is_urgent() const { return last_ > durable_; }
  size_t bytes() const { return bytes_; }
  uint64_t dropped() const { return dropped_; }

  // Appends the rows that changed since the last call.
  void take_puts(std::vector<AuditPut>* out);
  // The rows that were taken are in the tables.
  void on_written();

 private:
  struct Share {
    std::set<uint64_t> sequences;
    size_t bytes = 0;
    // Its latest access, which further pages may repeat.
    size_t digest = 0;
    int64_t time_ns = 0;
  };

  void put(const wire::AccessRecordT& record);
  void insert(Payload bytes);
  wire::AccessRecordT remove(uint64_t sequence);
  // Returns the sequence of the share's oldest record, or of its Loss if it has no other.
  uint64_t oldest_of(const Share& share) const;
  // Returns 0 if that record is too new.
  uint64_t next_to_drop(int64_t now_ns) const;
  void drop(uint64_t sequence);

  AccessOptions options_;
  std::map<uint64_t, Payload> rows_;
  std::map<std::string, Share> shares_;
  std::set<std::pair<size_t, std::string>> by_size_;  // of shares
  std::set<uint64_t> dirty_;
  size_t bytes_ = 0, waiting_bytes_ = 0, taken_bytes_ = 0;
  uint64_t last_ = 0, taken_ = 0, durable_ = 0, dropped_ = 0;
  bool leads_ = false;
};

}  // namespace kubus::store
