// An admission subscriber that has chosen a phase, as a reviewer. Loop thread only.
#pragma once

#include <memory>

#include "services/store/admission/review/reviewer.h"
#include "services/store/admission/subscribers/asker.h"

namespace kubus::store {

// `asker` must outlive the reviewer's calls.
std::shared_ptr<const Reviewer> subscriber_reviewer(const Subscriber& subscriber, Asker& asker);

}  // namespace kubus::store
