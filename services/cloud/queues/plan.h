// What a Queue's object means for its stream, its Secret and its status. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::cloud {

inline constexpr const char* kFinalizerOfQueue = "kubus.io/queue";

// Settings of JetStream.
boost::json::object stream_settings(const Object& queue);

std::string secret_name_of(const Object& queue);
// The user as whom applications connect.
std::string user_of(const Object& queue);
// Returns the password in the Secret; "" if it has none that can be used.
std::string password_in(const Object& secret);
boost::json::object secret_for(const Object& queue, const std::string& url,
                               const std::string& password);
// A patch that restores what the Secret lacks of `wanted`; "" : nothing.
std::string repair_of(const Object& secret, const boost::json::object& wanted);
bool belongs_to(const Object& secret, const Object& queue);

struct Readiness {
  std::string reason = "Ready";
  std::string message = "the queue accepts messages";
  bool ready() const { return reason == "Ready"; }
};
// Returns "" if the status says that already.
std::string status_patch(const Object& queue, const Readiness& readiness, int64_t now);

}  // namespace kubus::cloud
