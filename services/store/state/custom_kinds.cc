#include "services/store/state/custom_kinds.h"

#include <set>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"

namespace kubus::store {

Status learn_all_kinds(const View& view, schema::Registry& kinds) {
  ListPage page;
  ListQuery query{.kind = &custom_kinds(), .limit = 0, .max_bytes = SIZE_MAX, .max_work = SIZE_MAX};
  if (Status s = view.list(query, &page); !s) return s;
  std::set<std::string, std::less<>> names;
  for (const Stored& stored : page.items) {
    Object object = stored.object(custom_kinds());
    if (Status s = learn_kind(kinds, object); !s) return s;
    names.emplace(object.name());
  }
  // The process may have had another state before.
  for (const schema::KindInfo* kind : kinds.kinds()) {
    if (kind->custom && kind->stored && !names.contains(kind->qualified_resource()))
      kinds.remove(*kind);
  }
  return {};
}

void learn_from_change(const bus::Ports& ports, uint16_t kind, ByteView event) {
  if (kind != custom_kinds().number) return;
  const auto* bytes = flatbuffers::GetRoot<wire::Event>(event.data())->object();
  Object object = Object::trusted(custom_kinds(), Payload({bytes->data(), bytes->size()}, nullptr));
  if (Status s = learn_kind(ports.kinds, object); !s) ports.log.error(s.error().message);
}

const schema::KindInfo* kind_of_record(const schema::Registry& kinds, uint16_t number,
                                       const wire::Event& event) {
  if (number < schema::kFirstCustomNumber) return kinds.by_number(number);
  return &schema::sketched_kind(number, text_of(event.group()), text_of(event.kind_version()),
                                text_of(event.resource()), text_of(event.kind()),
                                !text_of(event.namespace_()).empty());
}

}  // namespace kubus::store
