// Where the images of Pods came from.
#pragma once

#include "services/history/explanation/record/witness.h"

namespace kubus::explanation {

// Whether the Pod needed no registry for one of its images. If it needed one, names of registries
// have resolved before, and one that doesn't now may mean an outage.
bool has_imported_image(Reader& reader, const Object& pod);

// The name of an image stands for other content than before.
struct NewContent {
  std::string image, id_before;
  std::optional<Change> import;  // or the push; not set if a registry has the image
};
// Compares the failing container with the same container of the witness.
std::optional<NewContent> new_content_of(Reader& reader, const diagnosis::Finding& finding,
                                         const Witness& witness);

// Why a node can't get a pushed image.
struct PushedFault {
  std::string evidence, advice;
  bool of_nodes = false;                  // the image exists
  std::optional<ObjectKey> removed = {};  // the object that it had at the revision `earlier`
};
// Returns nullopt if the finding is about something else. `earlier` 0: no revision is known.
std::optional<PushedFault> pushed_fault_of(Reader& reader, const diagnosis::Finding& finding,
                                           uint64_t earlier);

}  // namespace kubus::explanation
