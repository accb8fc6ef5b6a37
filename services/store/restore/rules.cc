#include "services/store/restore/rules.h"

#include "schemas/lib/codec/codec.h"
#include "services/common/host/os/files.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {

Indexed indexed_of(const schema::KindInfo& kind, ByteView object) {
  boost::json::value value = codec::to_value(kind, object);
  const boost::json::object& fields = value.get_object();
  Indexed out;
  out.owners = kinds::owners_of(fields);
  out.references = kinds::references(kind, fields);
  out.aged = kinds::is_aged(kind);
  return out;
}

Result<secrets::KeyRing> read_keys(const std::string& path) {
  auto text = read_file(path, Code::kBadRequest);
  if (!text) return text.error();
  auto keys = secrets::KeyRing::parse(*text);
  if (!keys) return Error(keys.error().code, path + ", " + keys.error().message);
  return keys;
}

}  // namespace kubus::store
