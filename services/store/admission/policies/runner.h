// Runs a session in the turn if it is cheap, and on a worker otherwise. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "services/store/admission/policies/session.h"

namespace kubus::store::policies {

struct SessionJob {
  std::string source;  // the policy or webhook: its costly jobs run one after another
  std::shared_ptr<const Review> review;
  bool try_in_turn = false;
  // Owns its inputs. It may run several times, on any thread; only the last run counts.
  std::function<void(Session&)> run;
  // Is called once. kTooManyRequests: the job didn't run, because too many wait.
  std::function<void(Status)> done;
};

void run_session(Scope& s, SessionJob job);

}  // namespace kubus::store::policies
