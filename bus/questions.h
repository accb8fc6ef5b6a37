// Questions about the history that programs on the bus ask a gateway. Components use the tables of
// schemas/bus/questions.fbs, and outside programs JSON (docs/reference/bus.md). An answer has the
// form of its question, but gateways of 0.2.0 know only JSON: the answer to the search shows which
// form to use.
#pragma once

#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// `gateway` names one process. All of them answer with their name if it and `route` are "".
inline Subject question(const Subjects& subjects, std::string_view actor, std::string_view gateway,
                        std::string_view route) {
  return Subject::received(subjects.prefix() + "question." + escape_actor(actor) + "." +
                           escape_token(gateway) + "." + escape_token(route));
}

inline Pattern questions_of(const Subjects& subjects, std::string_view actor) {
  return Pattern::given(subjects.prefix() + "question." + escape_actor(actor) + ".>");
}

inline Pattern all_questions(const Subjects& subjects) {
  return Pattern::given(subjects.prefix() + "question.>");
}

// A gateway relays the requests that a question needs: their identity has no user, no groups, and
// the actor as the value of this extra. The store executes them as that actor's own. A store of an
// earlier release gives such an identity no rights.
inline constexpr std::string_view kRelayedActorExtra = "kubus.io/actor";

// "subscription:NAMESPACE/NAME/GENERATION" is the relayed actor that explains Problems for a
// Subscription. All its requests are dry runs.
inline constexpr std::string_view kExplainerPrefix = "subscription:";

}  // namespace kubus::bus
