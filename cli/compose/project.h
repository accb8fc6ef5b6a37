// A Compose project: its files read, merged and with their variables replaced.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/compose/cluster_facts.h"
#include "cli/compose/report.h"
#include "cli/compose/variables.h"

namespace kubus::cli::compose {

struct ProjectOptions {
  std::vector<std::string>
      files;  // empty: compose.yaml and the like in the current directory or above
  std::vector<std::string> profiles;
  std::string name, env_file;
};

struct Project {
  std::string name;       // a valid name of a Namespace
  std::string directory;  // to which relative paths refer
  Node root;              // without services of other profiles, and with extended ones complete
  Node inactive;          // the services of other profiles
  std::map<std::string, std::string, std::less<>> variables;  // of the env file
  std::string docker_name;  // the value of COMPOSE_PROJECT_NAME, which may contain '_'
  Report report;            // notes about variables
  // The services that run without kFormatAnnotation. Their Pods stay as earlier releases made them.
  std::set<std::string> earlier_services;
  ClusterFacts facts;
  bool is_named_after_folder = false;  // no option, variable or line of the files gives its name

  const Node& services() const { return *root.find("services"); }
  // Variables of the environment take precedence over those of the env file.
  Lookup lookup() const;
  // Makes a path of the file absolute; "~" is the home directory.
  std::string path_of(std::string_view path) const;
};

// kNotFound: there is no Compose file; kBadRequest names file and line.
Result<Project> read_project(const ProjectOptions& options);

// Reads no more than `max_bytes`, also from a pipe or a device, whose size isn't known before.
Result<std::string> read_start_of_file(const std::string& path, size_t max_bytes);
// Reads a Compose file, an env file or a Dockerfile. kBadRequest: it exceeds 16 MiB.
Result<std::string> read_text_file(const std::string& path);

// Returns the service in whose Pod this one runs, by `network_mode`; usually itself. Both are
// results of service_name().
std::string pod_service(const Project& project, const std::string& service);
// Returns the format of that Pod.
Format format_of(const Project& project, const std::string& service);
// Returns its workload in the cluster; empty if there is none.
const boost::json::object& running_workload(const Project& project, const std::string& service);

// Returns the name of a Kubernetes object for one of a Compose file: "my_db" becomes "my-db".
std::string object_name(std::string_view name);
// The same for a service, whose name must also begin with a letter: "2fa" becomes "s-2fa".
std::string service_name(std::string_view name);

}  // namespace kubus::cli::compose
