// Arguments that name kinds and objects, and the options that several verbs share.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli {

// -n and -A.
void add_namespace_options(Options* options);
// -l and --field-selector.
void add_selector_options(Options* options);
// Returns kBadRequest "--NAME WHY" if one of these options was given.
Status refuse_options(const Invocation& call, std::initializer_list<const char*> names,
                      std::string_view why);

// Returns a Selection for each kind that the arguments name. kBadRequest: there are no arguments,
// the kind is unknown, or names are combined with -A.
Result<std::vector<Selection>> selections_of(const Invocation& call);

// Finds a kind by plural, singular, short name or kind. kBadRequest lists the known kinds.
Result<const schema::KindInfo*> kind_named(const std::string& word, const schema::Registry& kinds);

}  // namespace kubus::cli
