// Subjects on which the store asks a gateway to call webhooks. Only gateways may subscribe: the
// messages contain Secrets. They are in schemas/bus/admission.fbs.
#pragma once

#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// `caller` names one process. All of them answer an empty message to the caller "".
inline Subject webhook_caller(const Subjects& subjects, std::string_view caller) {
  return Subject::received(subjects.prefix() + "webhook." + escape_token(caller));
}

inline Pattern webhook_callers(const Subjects& subjects) {
  return Pattern::given(subjects.prefix() + "webhook.*");
}

}  // namespace kubus::bus
