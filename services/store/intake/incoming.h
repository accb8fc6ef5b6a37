// A request that was accepted.
#pragma once

#include <flatbuffers/vector.h>

#include <memory>
#include <string>

#include "schemas/lib/base/bytes.h"

namespace kubus::wire {
struct Identity;
struct Request;
}  // namespace kubus::wire

namespace kubus::store {

class Delegation;
class Reviews;
struct SideResults;

// The bytes of a FlatBuffers vector; empty if the field is absent.
inline ByteView bytes_of(const flatbuffers::Vector<uint8_t>* v) {
  return v == nullptr ? ByteView() : ByteView(v->data(), v->size());
}

struct Incoming {
  Payload payload;                                      // aligned to 8
  const wire::Request* request = nullptr;               // inside `payload`, verified
  std::string actor;                                    // from the subject, which the bus enforces
  std::string reply_to;                                 // "" : nobody waits for the answer
  std::shared_ptr<SideResults> side_results = nullptr;  // of work beside the turn; null: none
  std::shared_ptr<Reviews> reviews = nullptr;           // admission's answers; null: none
  int64_t extended_ms = 0;                              // the later deadline of a repetition
  std::shared_ptr<const Delegation> delegation = nullptr;  // null: the sender's own rights apply

  std::string id() const;
  bool is_late(int64_t now_ms) const;  // after its deadline
  // Whose permissions apply; null: the actor's own.
  const wire::Identity* identity() const;
};

}  // namespace kubus::store
