// The target of a Subscription, as the store checks it and the bridge uses it. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "services/common/kinds/targets/json_template.h"
#include "services/common/net/url/url.h"

namespace kubus::targets {

enum class Type : uint8_t { kWebhook, kSlack, kAlertmanager, kOtlp, kJson, kNats };

struct Target {
  Type type = Type::kWebhook;
  std::optional<Url> url;  // not set: the Secret has it
  std::string secret_name;
  std::vector<std::pair<std::string, std::string>> headers;
  std::optional<JsonTemplate> body;  // kJson
  boost::json::object labels;        // kAlertmanager
  std::string subject;               // kNats
  size_t batch = 0;                  // kWebhook
};

// Parses spec.target. Returns kInvalid with a cause for each fault; its field is relative to
// spec.target.
Result<Target> parse(const boost::json::value& target);

}  // namespace kubus::targets
