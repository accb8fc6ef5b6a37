#include "bus/kit/projection.h"

#include "schemas/lib/base/check.h"
#include "schemas/lib/codec/field_copier.h"

namespace kubus::kit {

struct Projection::Impl {
  Impl(const schema::KindInfo& kind, Paths paths, bool kept) : mask{!kept, {}} {
    KUBUS_CHECK(kind.layout().body == 0);
    for (std::string_view path : paths) mask.set(&kind.layout(), path, kept);
  }

  codec::FieldMask mask;
  flatbuffers::FlatBufferBuilder builder;
  codec::FieldCopier copier{builder};
};

Projection Projection::only(const schema::KindInfo& kind, Paths paths) {
  return Projection(std::make_shared<Impl>(kind, paths, true));
}

Projection Projection::without(const schema::KindInfo& kind, Paths paths) {
  return Projection(std::make_shared<Impl>(kind, paths, false));
}

Object Projection::operator()(const Object& object) const {
  auto& [mask, builder, copier] = *impl_;
  builder.Clear();
  const flatbuffers::Table& root = *codec::root_of(object.bytes());
  builder.Finish(flatbuffers::Offset<void>(copier.table(object.kind().layout(), root, mask)));
  return Object::trusted(object.kind(),
                         Payload::copy_of({builder.GetBufferPointer(), builder.GetSize()}));
}

}  // namespace kubus::kit
