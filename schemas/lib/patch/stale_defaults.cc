#include "schemas/lib/patch/stale_defaults.h"

#include "schemas/lib/patch/managers.h"

namespace kubus::patch {
namespace {

// Returns the fields of `object` that defaulting sets if only `stated` is given.
FieldSet defaults_in(const schema::TypeInfo& type, const json::value& object,
                     const FieldSet& stated, const FillDefaults& fill) {
  json::value given = part_of(type, object, stated);
  json::value filled = given;
  fill(filled.get_object());
  return FieldSet::of(type, filled)
      .without(FieldSet::of(type, given))
      .without(difference(type, object, filled).changed);
}

}  // namespace

void drop_stale_defaults(const schema::KindInfo& kind, const json::value& before,
                         const std::vector<Manager>& owners, const FillDefaults& fill,
                         json::value* after, std::vector<Manager>* managers) {
  if (!before.is_object() || !after->is_object() || before == *after) return;
  const schema::TypeInfo& type = *kind.type;
  // Updates own the defaults that they caused. So a field that no apply names can be a default too.
  auto applies = [](const Manager& m) { return m.apply; };
  FieldSet owned = fields_of(owners, [](const Manager&) { return true; });
  FieldSet applied = fields_of(owners, applies);
  FieldSet defaults = defaults_in(type, before, owned, fill);
  defaults = defaults.united(defaults_in(type, before, applied, fill));
  defaults = defaults.without(fields_of(*managers, applies));
  json::value next = *after;
  remove_fields(type, defaults, &next);
  fill(next.get_object());
  FieldSet stale = defaults.without(FieldSet::of(type, next));
  if (stale.empty()) return;
  remove_fields(type, stale, after);
  for (Manager& m : *managers) m.fields.take_away(stale);
  tidy_managers(managers);
}

}  // namespace kubus::patch
