// The EndpointSlices that a Service should have. Pure.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::endpointslice {

inline constexpr std::string_view kServiceName = "kubernetes.io/service-name";
inline constexpr std::string_view kManagedBy = "endpointslice.kubernetes.io/managed-by";
inline constexpr std::string_view kManager = "endpointslice-controller.k8s.io";

using Zones = std::map<std::string, std::string, std::less<>>;
using NodeNames = std::set<std::string, std::less<>>;

struct Observed {
  const Object& service;
  std::vector<Object> pods;    // that its selector matches
  std::vector<Object> slices;  // of this Service and this controller
  const Zones& zones;          // by node, where the node has one
  // Nodes whose Pods count as not ready, except those without which a port had no ready endpoint.
  const NodeNames& unreachable;
};

struct Plan {
  std::vector<boost::json::object> create;  // without metadata.name
  struct Change {
    Object slice;
    std::string patch;
  };
  std::vector<Change> change;
  std::vector<Object> remove;
};

// Fills existing slices before it creates new ones, and never moves an endpoint between slices.
// A slice whose ports aren't needed any more is reused. Each has up to `max_endpoints`, of one of
// the Service's families.
Plan plan(const Observed& observed, size_t max_endpoints = 100);

// Returns the ports of a slice in the form in which the store returns them, sorted.
boost::json::array canonical_ports(boost::json::array ports);

// Returns the address types of the Service's slices, the primary one first. Never empty.
std::vector<std::string> families_of(const Object& service);

// Whether this controller manages the Service's endpoints: it has a selector and no external name.
bool is_managed(const Object& service);

// Returns the labels that slices and Endpoints get from their Service. The label "headless" depends
// on its cluster IP alone.
boost::json::object inherited_labels(const Object& service);

}  // namespace kubus::controllers::endpointslice
