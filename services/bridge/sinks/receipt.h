// Decides whether the answer of a Subscription's target is a delivery. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "bus/ports/clock.h"
#include "schemas/lib/base/result.h"
#include "services/bridge/http/http_client.h"
#include "services/common/kinds/targets/address.h"

namespace kubus::bridge {

struct Receipt {
  enum class Outcome : uint8_t {
    kDelivered,
    kPartlyRejected,  // some messages are rejected for good; a retry would duplicate the others
    kRefused,         // the content may be the cause, so another message may be accepted
    kTooLarge,        // like kRefused, and the cause is the size
    kFailed,          // no other message would do better now
  };

  Outcome outcome = Outcome::kDelivered;
  std::string why = {};  // for the status; "" for kDelivered
  std::optional<bus::Duration> retry_after = {};

  bool is_taken() const {
    return outcome == Outcome::kDelivered || outcome == Outcome::kPartlyRejected;
  }
  bool is_refusal() const { return outcome == Outcome::kRefused || outcome == Outcome::kTooLarge; }
};

bool is_web_page(const ClientAnswer& answer);

// `count` is the number of messages in the request. `why` quotes the answer only if `may_quote` is
// set and the answer isn't from inside the cluster.
Receipt receipt_of(targets::Type type, size_t count, const Result<ClientAnswer>& answer,
                   bool may_quote);

}  // namespace kubus::bridge
