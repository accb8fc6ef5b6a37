// Decides which digest a service's tag stands for, and finds what its image declares.
//
// A ConfigMap takes the place of Docker's local images: `pull` changes only this record, and `up`
// names its digests in the workloads. So all replicas run one image, and an undo brings the former
// one back.
#pragma once

#include <string>

#include "agents/machine/session/waiting.h"
#include "cli/compose/owned.h"

namespace kubus::cli::compose {

struct PullOptions {
  enum class Purpose : uint8_t {
    kRelease,
    kPull,      // pulls all images of registries, and prints a line for each
    kReadOnly,  // uses only what is known
  };
  Purpose purpose = Purpose::kRelease;
  std::string policy;  // instead of each `pull_policy`; "": none
  bool ignores_failures = false;
};

ObjectKey record_of_images(const Place& place);

// Sets project->facts.images for the workloads of `draft`, which name their builds already.
// Warns about an image that stays unknown. kUnavailable: a pull that was asked for has failed, or
// that of a running service's new image.
Status find_images(const Invocation& call, Session& session, const Place& place,
                   const Translation& draft, const PullOptions& options, const Deadline& deadline,
                   Project* project);

// Returns the request that names the digests of the running images in `before`, if `manifest` is
// the first to name others. An undo would otherwise return to a tag that has moved.
std::optional<wire::RequestT> request_to_pin_images(const Object& before,
                                                    const boost::json::object& manifest,
                                                    const std::vector<Object>& pods);

}  // namespace kubus::cli::compose
