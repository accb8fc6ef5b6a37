// Reads the end of lego's log, which is text in lego 4 and JSON lines in lego 5. Pure.
#pragma once

#include <string_view>

#include "services/acme/orders.h"

namespace kubus::acme {

// Returns the failure in the log of a run that has got no certificate.
Outcome read_lego_log(std::string_view log, int64_t now);

// Returns the seconds for which lego is sleeping after an answer 429 or 503. They come from the
// header Retry-After, if there is one. lego 4.9 doesn't sleep.
int64_t announced_wait(std::string_view log);

// Whether the run has failed because the CA has no account for the key.
bool lacks_account(std::string_view log);

}  // namespace kubus::acme
