// From a command line to a translated project, for `kubus compose` and `kubus plan`.
#pragma once

#include <string>
#include <vector>

#include "cli/apply/applying.h"
#include "cli/compose/building.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

// Declares the options that both verbs have, except -f and -n.
void add_project_options(Options* options);
Result<Project> read_project(const OptionValues& options, std::vector<std::string> files);
Place place_of(const Project& project, const OptionValues& options);

// Prints what has no effect, and returns all errors.
Result<Translation> translation_of(const Project& project);
// The same without notes, unless there are errors.
Result<Translation> draft_of(const Project& project);

// Builds the images of a draft, in a namespace that it creates if need be.
Status build_for(BuildOptions::Purpose purpose, const Invocation& call, Session& session,
                 const Place& place, Translation* draft);
// Translates the named services as they will run in the cluster, with their dependencies; none
// named: all. Refuses ports and folders that they can't have, and builds and pulls their images.
Result<Translation> prepare_release(const Invocation& call, Session& session,
                                    BuildOptions::Purpose purpose,
                                    const std::vector<std::string>& services, Project* project);
// Only pulls the images of these services.
Status pull_images(const Invocation& call, Session& session,
                   const std::vector<std::string>& services, Project project);

// Whether the first file of -f is a Compose file.
bool names_compose_file(const OptionValues& options);
// Returns the writes of `compose up` for a plan. Builds images, but changes nothing in the cluster.
Result<std::vector<ApplyStep>> planned_steps(const Invocation& call, Session& session);

}  // namespace kubus::cli::compose
