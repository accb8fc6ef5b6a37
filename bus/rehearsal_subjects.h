// The subjects between a gateway and the process that it has started for one plan. `run` names that
// process. The messages are in schemas/bus/rehearsal.fbs.
#pragma once

#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

inline constexpr std::string_view kRehearsalActor = "rehearsal";

// Only a gateway may publish here. `asker` is the actor whose question it relays, or "gateway" for
// a client of the HTTPS API.
inline Subject rehearsal_question(const Subjects& subjects, std::string_view run,
                                  std::string_view asker) {
  return Subject::received(subjects.prefix() + "rehearsal." + escape_token(run) + ".question." +
                           escape_actor(asker));
}

// `run` "": of all processes.
inline Pattern rehearsal_questions(const Subjects& subjects, std::string_view run) {
  return Pattern::given(subjects.prefix() + "rehearsal." + (run.empty() ? "*" : escape_token(run)) +
                        ".question.*");
}

inline Pattern rehearsal_answers(const Subjects& subjects, std::string_view run) {
  return Pattern::given(subjects.prefix() + "rehearsal." + (run.empty() ? "*" : escape_token(run)) +
                        ".answer");
}

}  // namespace kubus::bus
