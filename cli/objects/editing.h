// Turns the changes of `kubus edit` and `kubus set image` into merge patches. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <string>
#include <vector>

#include "cli/objects/changes.h"

namespace kubus::cli {

// Parses the text in which `original`, an object of this kind, was edited. kBadRequest: it is
// malformed, has unknown fields, or names another object.
Result<boost::json::value> parse_edited(const schema::KindInfo& kind,
                                        const boost::json::value& original, std::string_view text);

// Returns the patch that makes the changes from `original` to `edited` in `current`; "" if nothing
// changes. kInvalid names the edited fields that have been changed since `original` too.
Result<std::string> patch_of_edit(const schema::KindInfo& kind, const boost::json::value& original,
                                  const boost::json::value& edited,
                                  const boost::json::value& current);

// Returns the patch that gives containers their images; "" if they have them. The key "*" names all
// containers. kInvalid: the object lacks one of them.
Result<std::string> patch_of_images(const Object& object, const std::vector<KeyChange>& images);

}  // namespace kubus::cli
