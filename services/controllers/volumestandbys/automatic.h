// Decides whether a VolumeStandby fails over by itself, and says why not. Pure.
#pragma once

#include "services/controllers/volumestandbys/copy_state.h"

namespace kubus::controllers::volumestandbys {

struct AutomaticFindings {
  std::string refusal = {};   // why spec.automatic isn't set, although a claim asks for it
  std::string obstacle = {};  // to the start of the Pods on the standby
  std::string revert = {};    // the name of an unfinished one
  bool is_source_heard = false, is_target_heard = false;  // in the last seconds
  int64_t seconds_since_lease = 0;
  // Of the claims' failovers. Times are Unix seconds; 0: there is none.
  bool fails_over = false;
  int64_t succeeded_at = 0, failed_at = 0;  // the last automatic ones
  std::string failure = {};
};

struct AutomaticDecision {
  standbys::Automatic state = standbys::Automatic::kOff;
  std::string message = {};
  bool fails_over = false;  // a move must be created now
};

AutomaticDecision decide_automatic(const standbys::Standby& standby, const Evidence& evidence,
                                   const AutomaticFindings& found, int64_t now);

}  // namespace kubus::controllers::volumestandbys
