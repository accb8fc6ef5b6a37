// Finds the change that last set each field of an object. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "services/history/inquiry/fields.h"

namespace kubus::inquiry {

struct Blame {
  boost::json::value value;
  // Index of the version that set it; the first version if the history is shorter.
  size_t version = 0;
};

// `versions`: oldest first. An empty version means that the object was deleted; the next one starts
// over.
std::map<std::string, Blame> blame(const std::vector<Fields>& versions);

}  // namespace kubus::inquiry
