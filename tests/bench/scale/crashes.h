// Lets Pods crash, and follows the Problems that result.
#pragma once

#include <boost/json/object.hpp>
#include <string>

namespace kubus::bench {

// Creates Deployments NAME-0, NAME-1, … on simulated nodes, ten each second, whose containers exit
// after a second. Observes until each has a Problem and `seconds` have passed. Returns the times
// from the first status that shows a problem to the Problem's event, and the number of writes of
// Problems.
boost::json::object measure_crashes(const std::string& state, const std::string& name, int count,
                                    int replicas, int seconds);

}  // namespace kubus::bench
