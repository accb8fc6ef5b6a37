#include "services/controllers/guards/postponed.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/guards/exemptions.h"
#include "services/history/inquiry/people.h"
#include "services/history/references/references.h"
#include "services/history/undo/later_work.h"
#include "services/history/verdict/watched.h"

namespace kubus::controllers::guard {
namespace {

using verdict::dependent_objects;
using verdict::key_of_change;

// Whether `later`, a version of the same object, may take the command's `change` back.
bool overrules(const kit::EventView& change, const kit::EventView& later) {
  if (!inquiry::is_authored(later) || undo::is_marking(later) ||
      guards::guard_behind(text_of(later->actor()), text_of(later->source())))
    return false;
  return text_of(change->manager()) == guards::kPruneManager ||
         later->type() != wire::EventType::Modified || paths_overlap(change, later);
}

}  // namespace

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
  for (const auto& [key, object] : marked) {
    out.due.push_back(object);
    out.maybe_wanted |= used.contains(key);
  }
  for (size_t i = 0; i < command.size() && !marked.empty() && !out.maybe_wanted; ++i) {
    auto later = inquiry::versions_of(source, key_of_change(command[i]),
                                      {.after = command.back().revision()});
    if (!later) return later.error();
    out.maybe_wanted = std::ranges::any_of(*later, std::bind_front(overrules, command[i]));
  }
  return out;
}

}  // namespace kubus::controllers::guard
