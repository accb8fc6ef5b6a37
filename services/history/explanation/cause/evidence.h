// What speaks against a change, from its fields and the words of the failure. Pure.
#pragma once

#include <string>

#include "services/history/explanation/record/clues.h"

namespace kubus::explanation {

// How a container is started, and what it depends on.
struct Program {
  std::set<std::string> probed;  // the ports and paths of its probes
  // All its commands and settings, now and when it last worked.
  std::string configuration, earlier;
  // It has files that outlive it, or may talk to others. The history shows no changes of either.
  bool has_unrecorded_inputs = false;
  bool uses_outside_server = false;  // its settings name one, other than by a web address
  bool peer_is_inside = false;       // the inputs of the peer that it fails at are on record
};

// Sets the suspect's strength and evidence, and puts the field that they are about first. For
// kDiffers, the evidence is left to the caller, who knows the Pods.
void weigh(const Case& problem, const Clues& clues, const Program& program, Suspect* suspect);

}  // namespace kubus::explanation
