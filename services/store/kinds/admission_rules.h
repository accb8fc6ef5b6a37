// The rules that webhooks and admission policies have in common.
#pragma once

#include "services/store/kinds/checked.h"

namespace kubus::store::kinds {

// Checks the wildcards and resources of a RuleWithOperations; the schema checks the rest.
void check_admission_rule(const Checked& rule);
// Checks the list in field matchConditions. Its expressions are compiled later, outside the turn.
void check_match_conditions(const Checked& parent);

}  // namespace kubus::store::kinds
