#include "schemas/lib/writer/object_writer.h"

#include <boost/json/serialize.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/versions/convert.h"

namespace kubus::writer {
namespace {

void write_metadata(const Object& object, bool managed_fields, std::string* out) {
  *out += R"({"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1","metadata":)";
  codec::part_to_json(object.kind(), object.bytes(), "metadata", out,
                      {.managed_fields = managed_fields});
  *out += '}';
}

void write_whole(const Object& object, std::string* out) {
  codec::to_json(object.kind(), object.bytes(), {}, out);
}

}  // namespace

void ObjectWriter::write(const Object& object, std::string* out) {
  std::optional<Object> converted;
  if (kind_->custom || object.kind().custom) {
    // Each version of a custom kind has its own columns, and all read the same bytes.
    if (&object.kind() != kind_) return write(Object::trusted(*kind_, object.payload()), out);
  } else if (&object.kind() != kind_) {
    auto other = versions::convert(object, *kind_);
    if (other && &other->kind() == kind_) converted = *std::move(other);
  }
  const Object& shown = converted ? *converted : object;
  switch (form_) {
    case Form::kObject:
      return write_whole(shown, out);
    case Form::kMetadata:
      return write_metadata(shown, true, out);
    case Form::kRow:
      return write_row(object, shown, out);
  }
}

void ObjectWriter::write_row(const Object& object, const Object& shown, std::string* out) {
  *out += "{\"cells\":";
  *out += boost::json::serialize(rows_.cells(object));
  if (included_ != RowObject::kNone) *out += ",\"object\":";
  if (included_ == RowObject::kMetadata) write_metadata(shown, false, out);
  if (included_ == RowObject::kWhole) write_whole(shown, out);
  *out += '}';
}

}  // namespace kubus::writer
