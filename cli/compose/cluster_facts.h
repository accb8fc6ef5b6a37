// What the translation of a project must know about its cluster.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace kubus::cli::compose {

// The rules by which a service is translated. It keeps them while its workload exists, so that an
// upgrade changes no Pod. Each format includes those before it.
enum class Format : uint8_t {
  kPlain = 1,
  kHiddenVariables = 2,  // variables are in a Secret, and names have a fixed address
  kLikeDocker = 3,       // files outlive containers, images are pinned, and DNS is Docker's
  kNewProject = 4,       // the image's HEALTHCHECK counts
};

struct ServiceImage {
  std::string name;                                // as Pods name it
  std::string architecture;                        // of the nodes that can run it; "": any
  std::optional<boost::json::object> config = {};  // containers::kDescribedFields; nullopt: unknown
};

// Services are named by service_name().
struct ClusterFacts {
  Format format = Format::kHiddenVariables;  // of services that don't run; this one: no cluster
  bool is_elsewhere = false;                 // no Pod can mount this computer's files
  std::map<std::string, boost::json::object> workloads;
  std::map<std::string, ServiceImage> images;
  bool has_unpulled_image = false;            // it is unknown until a Pod has got it
  std::map<std::string, std::string> claims;  // of volumes whose name another project has taken
  // Where services mounted folders of a machine before a `down`. An empty set: that isn't known.
  std::map<std::string, std::set<std::string>> former_folders;
  std::string one_off;  // the service that is translated for `run`
};

}  // namespace kubus::cli::compose
