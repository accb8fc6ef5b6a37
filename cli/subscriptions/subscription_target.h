// The options of `kubus subscribe` that describe the target, and which of their values are
// credentials.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>

#include "cli/objects/resources.h"

namespace kubus::cli {

struct SubscriptionTarget {
  boost::json::object fields;                      // of spec.target
  std::map<std::string, std::string> secret = {};  // for a Secret that the command writes
  bool signs = false;                              // that Secret also needs a signing key

  bool has_own_secret() const { return signs || !secret.empty(); }
};

void add_target_options(Options* options);
// Returns spec.target.type; kBadRequest unless the options name exactly one target.
Result<std::string> target_type_of(const OptionValues& options);
// Puts into the Secret `own_secret` what is certainly a credential, such as a chat's URL.
Result<SubscriptionTarget> target_of(const OptionValues& options, const std::string& own_secret);
// Also moves what may be one: a URL with a query or an unusual path, and headers such as
// Authorization. Only clusters from 0.4.0 on read `headers` there.
SubscriptionTarget with_hidden_credentials(SubscriptionTarget target, const std::string& own_secret,
                                           bool headers);

}  // namespace kubus::cli
