// The kinds of failure that calls can show. Each has a baseline of its own, so that earlier errors
// of one kind don't hide a new kind. Pure.
#pragma once

#include <array>
#include <string>

#include "services/common/kinds/calls/figures.h"
#include "services/common/kinds/requests/comparison.h"

namespace kubus::calls {

// An earlier kind can cause the later ones, so it says more about a fault.
enum class Failure : uint8_t {
  kRefused,
  kUnanswered,
  kHandshake,
  kDenied,
  kErrors,
  kDropped,
  kAbandoned,
  // Calls with one of the following kinds can still succeed.
  kRejected,
  kOverdue,
  kLoss,
  kSlow,
};
// The kinds that Tally::failures() adds up.
inline constexpr std::array kHardFailures{
    Failure::kRefused, Failure::kUnanswered, Failure::kHandshake, Failure::kDenied,
    Failure::kErrors,  Failure::kDropped,    Failure::kAbandoned};

// Returns how many of the calls have this failure. A slow answer takes more than 250 ms.
requests::Sample sample_of(const Tally& tally, Failure failure);

// Returns a clause such as "19 of 19 connections from front to orders are refused".
std::string failure_text(const std::string& caller, const Peer& peer, const Tally& tally,
                         Failure failure);

}  // namespace kubus::calls
