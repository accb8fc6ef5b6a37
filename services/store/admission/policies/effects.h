// What the expressions of a policy make of a request, for one object of parameters. Pure.
#pragma once

#include <string>
#include <vector>

#include "services/store/admission/policies/session.h"

namespace kubus::store::policies {

struct Violation {
  std::string message;
  std::string reason = "";     // "": Invalid
  bool error = false;          // the failure policy applies
  bool always_denies = false;  // whatever the binding's actions are
};

struct Effects {
  std::vector<Violation> violations;
  std::vector<std::pair<std::string, std::string>> annotations;
  json::value object;  // after the mutations; null: there were none
  bool matched = false;
};

void validate(Session& session, const CompiledPolicy& policy, const json::value& params,
              Effects* effects);
// `type` has the keys of the object's lists. It is null if the object has no schema.
void mutate(Session& session, const CompiledPolicy& policy, const json::value& params,
            const schema::TypeInfo* type, Effects* effects);

}  // namespace kubus::store::policies
