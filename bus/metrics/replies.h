// Where components send their metrics. They may publish there, rather than on any reply subject:
// those that can send messages to themselves could then publish as anybody.
#pragma once

#include <string>

#include "bus/subjects.h"

namespace kubus::metrics {

// `nonce`: one token, or "*" for all.
inline std::string reply_subject(const bus::Subjects& subjects, const std::string& nonce) {
  return subjects.reply(Actor("gateway"), "metrics").str() + "." + nonce;
}

}  // namespace kubus::metrics
