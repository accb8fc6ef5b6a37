#include "services/history/undo/later_work.h"

#include <algorithm>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/past.h"
#include "services/history/undo/revert.h"

namespace kubus::undo {

bool is_marking(const kit::EventView& change) {
  auto in_metadata = [](const std::string& path) { return field_path::within(path, "metadata"); };
  return !inquiry::by_person(change) && change->type() == wire::EventType::Modified &&
         std::ranges::all_of(strings_of(change->changed()), in_metadata);
}

// Values alone don't tell, because controllers also fill in fields. So the history says which paths
// others have written, and the values say which of these still differ.
Status add_later_work(inquiry::Source& source, const kit::EventView& creation, UndoStep* step) {
  auto later = inquiry::versions_of(source, step->key, {.after = creation.revision()});
  if (!later) return later.error();
  std::set<std::string> written;
  for (const kit::EventView& e : *later) {
    // A Guard only restarts workloads, or reverts.
    if (e->type() != wire::EventType::Modified || !inquiry::is_authored(e) || is_marking(e) ||
        inquiry::author_name(e) == inquiry::author_name(creation) ||
        guards::guard_behind(text_of(e->actor()), text_of(e->source())))
      continue;
    for (std::string& path : strings_of(e->changed())) written.insert(std::move(path));
  }
  if (written.empty()) return {};
  auto first = past_value(source, step->key, creation.revision());
  auto now = first ? inquiry::current_value(source, step->key) : first;
  if (!now) return now.error();
  const schema::TypeInfo& type = *step->key.kind->type;
  for (const inquiry::FieldChange& change :
       inquiry::compare(inquiry::fields_of(type, inquiry::user_part_of(*first)),
                        inquiry::fields_of(type, inquiry::user_part_of(*now)))) {
    auto covers = [&](const std::string& path) {
      // "…" ends a list of paths that was cut short.
      return path == "…" || field_path::within(change.path, path) ||
             field_path::within(path, change.path);
    };
    if (std::ranges::any_of(written, covers)) step->conflicts.push_back(change.path);
  }
  return {};
}

}  // namespace kubus::undo
