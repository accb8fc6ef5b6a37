// Changes of a status that the store makes itself, as part of another write or of a batch.
#pragma once

#include <boost/json/object.hpp>
#include <functional>

#include "services/store/operation/scope.h"

namespace kubus::store {

struct OwnStatus {
  Environment& env;
  Transaction& tx;
  const Origin& origin;
  const schema::KindInfo& kind;
  std::string_view ns, name;
  Reviews* admission = nullptr;  // of the write that it is a part of
};
// Writes the status that `next` returns for the object, if it differs.
Step write_own_status(const OwnStatus& target,
                      const std::function<json::object(const json::object& object)>& next);

}  // namespace kubus::store
