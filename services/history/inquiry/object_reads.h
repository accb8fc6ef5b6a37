// Reads objects as they are or as they were.
#pragma once

#include <string>
#include <vector>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/object.h"
#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// What `KIND [NAME…]` or `KIND/NAME…` selects. Without names: all objects of the kind.
struct Selection {
  const schema::KindInfo* kind = nullptr;
  std::string ns;  // "" : all namespaces, or a cluster-scoped kind
  std::vector<std::string> names;

  ObjectKey key(const std::string& name) const { return {kind, ns, name}; }
};

// "pod/web", "deployment.apps/web": how verbs print objects.
std::string display_name(const schema::KindInfo& kind, std::string_view name);

// Returns the object as it is now.
Result<Object> read_object(Source& source, const ObjectKey& key);

// Returns the selected objects at `revision`; 0: now. kNotFound names the first missing object.
Result<std::vector<Object>> read_objects(Source& source, const Selection& selection,
                                         const std::string& labels, const std::string& fields,
                                         Revision revision);

// The object in an answer. kInternal if it is malformed.
Result<Object> object_in(const kit::Answer& answer, const schema::KindInfo& kind,
                         const flatbuffers::Vector<uint8_t>* bytes);

// Returns the object at a revision, or at 0 the present one. It is empty if there was none.
Result<Object> read_version(Source& source, const ObjectKey& key, Revision at);

}  // namespace kubus::inquiry
