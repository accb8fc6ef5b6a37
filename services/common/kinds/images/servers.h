// Which nodes keep pushed images. The gateways and the controller need the same answer. Pure.
#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::pushed {

// A label of Nodes: those with "true" come first, and those with "false" last.
inline constexpr const char* kKeeperLabel = "kubus.io/keeps-images";
inline constexpr size_t kCopies = 2;

// A node's place among the servers; nullopt: it has no image server, or doesn't respond.
using Rank = std::tuple<bool, bool, bool, int64_t, std::string_view>;
std::optional<Rank> rank_of(const Object& node);

struct Server {
  std::string node, address;  // "10.0.0.1:10270"
  std::string platform;       // "linux/amd64"
};

// Returns the image servers of the Ready nodes. The first takes pushes, and the first kCopies keep
// all images. Older nodes come first, so a new machine moves no data.
std::vector<Server> servers_of(std::vector<Object> nodes);

}  // namespace kubus::pushed
