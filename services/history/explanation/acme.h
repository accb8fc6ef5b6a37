// The remedies for certificates that ACME doesn't issue.
#pragma once

#include "services/history/diagnosis/view.h"
#include "services/history/explanation/cause.h"

namespace kubus::explanation {

// For Reason::kCertificateFailed. Its message already has the cause.
Repair describe_acme_failure(const diagnosis::Finding& finding, Explanation* out);
// For any object without a finding.
void note_awaited_certificate(diagnosis::View& view, const Object& object, Explanation* out);

}  // namespace kubus::explanation
