// The target of a Subscription, as the store checks it and the bridge uses it. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "services/common/kinds/targets/address.h"
#include "services/common/kinds/targets/json_template.h"

namespace kubus::targets {

struct Target {
  Type type = Type::kWebhook;
  std::optional<Address> address;  // not set: the Secret has it
  std::string secret_name;
  std::vector<std::pair<std::string, std::string>> headers;
  std::optional<JsonTemplate> body;   // kJson
  boost::json::object labels;         // kAlertmanager
  std::string subject;                // kNats
  size_t batch = 0;                   // kWebhook
  std::chrono::seconds interval{60};  // kHeartbeat
};

// Returns nullopt for an unknown value of spec.target.type.
std::optional<Type> type_named(std::string_view name);

// Parses spec.target. Returns kInvalid with a cause for each fault; its field is relative to
// spec.target.
Result<Target> parse(const boost::json::value& target);

}  // namespace kubus::targets
