// The remedies for certificates that ACME doesn't issue.
#pragma once

#include "services/history/diagnosis/view.h"
#include "services/history/explanation/cause/cause.h"

namespace kubus::explanation {

// For Reason::kCertificateFailed. Its message already has the cause.
Repair describe_acme_failure(const diagnosis::Finding& finding, Explanation* out);
// Starts a note that has a row of its own in the text.
inline constexpr std::string_view kCertificateNote = "Certificate: ";
// For an object with a finding. It has only one, which must not hide a failing certificate.
void note_failing_certificate(diagnosis::View& view, const Object& object, Explanation* out);
// For any object without a finding.
void note_awaited_certificate(diagnosis::View& view, const Object& object, Explanation* out);

}  // namespace kubus::explanation
