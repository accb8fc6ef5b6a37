// Reads the AdmissionReview with which a webhook answers. Pure.
#pragma once

#include <string_view>

#include "services/store/admission/review/reviewer.h"

namespace kubus::store {

// What was sent to a webhook.
struct AskedWebhook {
  std::string_view name, uid;
  std::string_view version;  // of the AdmissionReview: "v1" or "v1beta1"
  Phase phase;
  const boost::json::value& object;  // to which a patch applies
};

// Returns an error if the answer is malformed: that is a failed call, which the failure policy
// may ignore. A patch that doesn't apply is a denial.
Result<Decision> read_webhook_answer(const AskedWebhook& asked, std::string_view body);

}  // namespace kubus::store
