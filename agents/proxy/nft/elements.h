// The elements of the table's maps for a Service. Pure.
//
// A frontend is one element that names a chain by the number of endpoints, and one numbered element
// for each endpoint; the chain picks a random number. So the cost of a change doesn't depend on the
// number of Services. With session affinity the number leads to the endpoint's slot, which the
// kernel remembers for the client. Slots don't change when other endpoints come and go.
#pragma once

#include <compare>
#include <map>
#include <string>
#include <vector>

#include "agents/proxy/rules.h"

namespace kubus::proxy {

// An element of a map or set: its key, and its value ("" in a set).
struct ElementKey {
  std::string map, key;
  friend auto operator<=>(const ElementKey&, const ElementKey&) = default;
};
using Elements = std::map<ElementKey, std::string>;

// The endpoints of each frontend, ordered by their numbers.
using Numbers = std::map<std::string, std::vector<Endpoint>>;

// `numbers`: those of the last call for this Service, which are replaced. Endpoints that stay keep
// their numbers.
Elements elements_of(const std::vector<Frontend>& frontends, Numbers* numbers);

}  // namespace kubus::proxy
