// The writes that plans for claims and volumes consist of. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::volumes {

// A merge patch, a new object, or a deletion.
struct Write {
  ObjectKey key;
  boost::json::object body;
  std::string subresource = "";
  std::string uid = "";    // precondition; "" : none
  Revision revision = {};  // precondition; 0 : none
  bool create = false, remove = false;
};

// An Event about the claim or volume.
struct Report {
  std::string reason, message;
  bool warning = false;
};

// The capacity that a volume gets in a node's pool.
struct PoolShare {
  std::string node, volume;
  int64_t bytes = 0;
};

struct Plan {
  std::vector<Write> writes = {};  // one transaction
  std::optional<Report> report = {};
  std::string volume = "";              // that the writes bind; "" : none
  bool retry = false;                   // again after some seconds: what it waits for has no event
  std::optional<PoolShare> share = {};  // that the writes take
  std::string refusal_reason = "";  // of an Event if the store refuses the first write; "": none
};

// A patch that holds only for this version of the object.
Write patch(const Object& object, boost::json::object body);
// The same for its status. It may follow a patch of the object in the same transaction.
Write patch_status(const Object& object, boost::json::object status);
// Adds the name to `body`.
Write creation(ObjectKey key, boost::json::object body);
// Deletes only this version of the object.
Write deletion(const Object& object);

}  // namespace kubus::controllers::volumes
