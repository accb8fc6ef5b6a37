// Arguments that name kinds and objects, and the options that several verbs share.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"

namespace kubus::cli {

// -n and -A.
void add_namespace_options(Options* options);
// -l and --field-selector.
void add_selector_options(Options* options);

// What `KIND [NAME…]` or `KIND/NAME…` selects. Without names: all objects of the kind.
struct Selection {
  const schema::KindInfo* kind = nullptr;
  std::string ns;  // "" : all namespaces, or a cluster-scoped kind
  std::vector<std::string> names;

  ObjectKey key(const std::string& name) const { return {kind, ns, name}; }
};

// Returns a Selection for each kind that the arguments name. kBadRequest: there are no arguments,
// the kind is unknown, or names are combined with -A.
Result<std::vector<Selection>> selections_of(const Invocation& call);

// Finds a kind by plural, singular, short name or kind. kBadRequest lists the known kinds.
Result<const schema::KindInfo*> kind_named(const std::string& word, const schema::Registry& kinds);

// "pod/web", "deployment.apps/web": how verbs print objects.
std::string display_name(const schema::KindInfo& kind, std::string_view name);

}  // namespace kubus::cli
