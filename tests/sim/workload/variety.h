// Makes the objects of tests as varied as those that people write.
#pragma once

#include <boost/json/value.hpp>
#include <string>

#include "bus/ports/ports.h"

namespace kubus::sim {

// Returns a copy with the keys of all maps in random order.
boost::json::value shuffled(const boost::json::value& value, bus::Random& random);

// Returns a shuffled copy with more labels and annotations in each `metadata`, and with optional
// fields in each Pod spec. What the object sets stays, and its Pods are scheduled and run as
// before.
boost::json::value varied(const boost::json::value& object, bus::Random& random);

// Returns a DNS label of up to 45 characters that ends in the number.
std::string varied_name(int number, bus::Random& random);

}  // namespace kubus::sim
