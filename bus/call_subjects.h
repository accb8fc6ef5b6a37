// The subjects on which nodes publish wire::CallFigures.
#pragma once

#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// Returns "kubus.<cluster>.calls.<namespace>.<node>".
inline Subject call_figures(const Subjects& subjects, std::string_view ns, std::string_view node) {
  return Subject::received(subjects.prefix() + "calls." + escape_token(ns) + "." +
                           escape_token(node));
}

// Matches the calls of a namespace; of all namespaces if `ns` is empty.
inline Pattern call_figures_in(const Subjects& subjects, std::string_view ns) {
  return Pattern::given(subjects.prefix() + "calls." +
                        (ns.empty() ? ">" : escape_token(ns) + ".>"));
}

inline Pattern call_figures_from(const Subjects& subjects, std::string_view node) {
  return Pattern::given(subjects.prefix() + "calls.*." + escape_token(node));
}

}  // namespace kubus::bus
