// What a source requests from its standby without the store, as the subject of MoveFiles::ask(),
// and the reply. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "bus/ports/clock.h"
#include "services/common/net/bytestream/ports.h"

namespace kubus::kubelet {

struct PairCall {
  enum class Kind : uint8_t { kTicket, kRenew, kWaive };
  Kind kind = Kind::kTicket;
  std::string uid, key;
  std::vector<std::string> words = {};  // of a ticket
  // Of a renewal. The lease ends at most `duration` after the call was sent.
  std::string round = {}, restore = {}, nonce = {};
  bus::Duration duration = {};

  std::string text() const;
  // Returns nothing for any other subject.
  static std::optional<PairCall> of_text(std::string_view text);
};

struct PairReply {
  bool is_granted = false;
  std::string nonce = {};  // for the next renewal
  stream::Ticket ticket = {};

  std::string text() const;
  // Any other text is a refusal.
  static PairReply of_text(std::string_view text);
};

std::string digest_of_pair_key(const std::string& key);

}  // namespace kubus::kubelet
