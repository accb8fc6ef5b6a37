// The subjects on which Ingress agents publish wire::RequestFigures.
#pragma once

#include <string>
#include <string_view>

#include "bus/subjects.h"

namespace kubus::bus {

// Returns "kubus.<cluster>.requests.<namespace>.<resource>.<name>.<node>".
inline Subject request_figures(const Subjects& subjects, std::string_view ns,
                               std::string_view resource, std::string_view name,
                               std::string_view node) {
  std::string out = subjects.prefix() + "requests";
  for (std::string_view token : {ns, resource, name, node})
    out.append(".").append(escape_token(token));
  return Subject::received(std::move(out));
}

// Matches the figures of a namespace; of all namespaces if `ns` is empty.
inline Pattern request_figures_in(const Subjects& subjects, std::string_view ns) {
  return Pattern::given(subjects.prefix() + "requests." +
                        (ns.empty() ? ">" : escape_token(ns) + ".>"));
}

inline Pattern request_figures_from(const Subjects& subjects, std::string_view node) {
  return Pattern::given(subjects.prefix() + "requests.*.*.*." + escape_token(node));
}

}  // namespace kubus::bus
