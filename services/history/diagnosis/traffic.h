// The check of the proxies' reports. Internal to this folder.
#pragma once

#include "services/history/diagnosis/checks.h"

namespace kubus::diagnosis {

// For a Service or a NetworkPolicy: whether a node refuses its rules.
Verdict check_rules(View& view, const Object& subject);

}  // namespace kubus::diagnosis
