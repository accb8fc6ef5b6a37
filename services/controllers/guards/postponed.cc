#include "services/controllers/guards/postponed.h"

#include <map>
#include <set>
#include <string>

#include "schemas/bus/event_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/watched.h"
#include "services/history/references/references.h"

namespace kubus::controllers::guard {

Result<PostponedDeletions> find_postponed(inquiry::Source& source, const ObjectKey& guard,
                                          const inquiry::Events& command) {
  std::map<ObjectKey, Object> marked;
  std::set<std::string> namespaces;
  for (const kit::EventView& change : command) {
    if (text_of(change->manager()) != guards::kPruneManager) continue;
    auto object = inquiry::read_object(source, key_of_change(change));
    if (!object && object.error().code != Code::kNotFound) return object.error();
    if (!object || object->annotation(guards::kPrunedAnnotation) != guard.name) continue;
    if (!object->ns().empty()) namespaces.emplace(object->ns());
    marked.emplace(object->key(), *object);
  }
  std::set<ObjectKey> used;
  for (const std::string& ns : namespaces) {
    auto users = dependent_objects(source, ns, Revision());
    if (!users) return users.error();
    for (const auto& [key, user] : *users) {
      if (marked.contains(key)) continue;
      for (const references::Reference& reference : references::references_of(*key.kind, user))
        used.insert(reference.target);
    }
  }
  PostponedDeletions out;
  for (const auto& [key, object] : marked)
    (used.contains(key) ? out.used : out.due).push_back(object);
  return out;
}

}  // namespace kubus::controllers::guard
