// Remembers answers to refused write requests for a while. The journal has no trace of a refusal,
// so without this a repeated or delayed copy could run after its sender was told that it was
// refused. Successful requests are remembered by the state. Loop thread only.
#pragma once

#include <deque>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/ports/clock.h"
#include "services/store/replies/replies.h"

namespace kubus::store {

class Refusals {
 public:
  using Told = std::vector<OutcomeData>;  // without bodies

  Refusals(bus::Duration keep, size_t max_bytes) : keep_(keep), max_bytes_(max_bytes) {}

  // Records an answer that contains a final refusal. If everything failed because the store was
  // unavailable, a repeat may succeed. The oldest answers are dropped beyond the limit of bytes.
  // Returns whether it is one.
  bool note(const std::string& key, const ReplyData& reply, bus::Instant now);
  // For the other members of a replicated store: the answers that are recorded under these keys.
  Buffer encode(const std::vector<std::string>& keys) const;
  void note_encoded(ByteView bytes, bus::Instant now);
  void forget(const std::string& key);
  // nullptr: not remembered.
  const Told* find(const std::string& key) const;

 private:
  struct Entry {
    Told told;
    size_t bytes = 0;
    uint64_t number = 0;
  };
  struct Age {
    bus::Instant at;
    std::string key;
    uint64_t number = 0;
  };

  bus::Duration keep_;
  size_t max_bytes_, bytes_ = 0;
  uint64_t next_ = 1;
  std::unordered_map<std::string, Entry> entries_;
  std::deque<Age> by_age_;
};

}  // namespace kubus::store
