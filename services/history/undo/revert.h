// Reverts a change of an object, field by field. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"

namespace kubus::inquiry {

struct Reverted {
  boost::json::value value;  // the new state of `now`
  // Fields that the change set and somebody changed again: they keep their current value.
  std::vector<std::string> conflicts;
};

// Sets the fields of `now` that differ between `before` and `after` to their value in `before`.
// Matches list items by the schema's keys; a list without keys is one field. Keeps what server and
// controllers manage: status, revisions, generation, the store's annotations.
Reverted revert(const schema::TypeInfo& type, const boost::json::value& before,
                const boost::json::value& after, const boost::json::value& now);

// Returns the JSON merge patch that turns `from` into `to`.
boost::json::object merge_patch(const boost::json::object& from, const boost::json::object& to);

// Returns the paths of the fields of a merge patch that have another value in `object`. An empty
// map or struct equals an absent one.
std::vector<std::string> unmet_fields(const boost::json::value& patch,
                                      const boost::json::value& object);

// Removes what server and controllers manage.
boost::json::value user_part_of(boost::json::value object);

}  // namespace kubus::inquiry
