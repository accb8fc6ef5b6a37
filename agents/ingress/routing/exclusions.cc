#include "agents/ingress/routing/exclusions.h"

namespace kubus::ingress {

std::string Suspect::text() const {
  constexpr const char* kKinds[] = {"Secret", "Gateway", "Ingress", "HTTPRoute", "Service"};
  return std::string("the ") + kKinds[static_cast<size_t>(kind)] + " " + name;
}

std::string Suspect::refusal() const {
  return text() + ": haproxy refuses it, alone or together with an older object; " +
         "logs/ingress.log of a node says why";
}

}  // namespace kubus::ingress
