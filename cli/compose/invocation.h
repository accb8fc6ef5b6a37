// From a command line to a translated project, for `kubus compose` and `kubus plan`.
#pragma once

#include <string>
#include <vector>

#include "cli/compose/owned.h"
#include "cli/objects/applying.h"

namespace kubus::cli::compose {

// Declares the options that both verbs have, except -f and -n.
void add_project_options(Options* options);
Result<Project> read_project(const OptionValues& options, std::vector<std::string> files);
Place place_of(const Project& project, const OptionValues& options);

// Prints what has no effect, and returns all errors.
Result<Translation> translation_of(const Project& project);
// The same for the named services as they run in the cluster, with their dependencies; none named:
// for all. Also refuses ports and folders that they can't have there.
Result<Translation> translation_for(Session& session, const OptionValues& options, Project project,
                                    const std::vector<std::string>& services);

// Whether the first file of -f is a Compose file.
bool names_compose_file(const OptionValues& options);
// Returns the writes of `compose up` for a plan. Builds images, but changes nothing in the cluster.
Result<std::vector<ApplyStep>> planned_steps(const Invocation& call, Session& session);

}  // namespace kubus::cli::compose
