#include "services/controllers/problems/ending.h"

#include <boost/json/serialize.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::controllers::problems {

void end_problem(kit::Pass& pass, const Object& problem, subscriptions::Ending ending) {
  const kit::WriteOptions options{.uid = std::string(problem.uid()), .return_object = false};
  wire::RequestT request = kit::delete_request(problem.key(), {}, options);
  if (ending != subscriptions::ending_of(problem, "controllers")) {
    boost::json::object patch;
    boost::json::object& annotations = make_object(make_object(patch, "metadata"), "annotations");
    annotations[subscriptions::kEndingAnnotation] = name_of(ending);
    annotations[subscriptions::kLastSeenAnnotation] = std::to_string(problem.revision().value());
    auto mark = kit::merge_patch_request(problem.key(), boost::json::serialize(patch), options);
    request.operations.insert(request.operations.begin(), std::move(mark.operations.front()));
    // Without the mark, the deletion would read as a recovery. But a full store accepts only
    // deletions, and a namespace must be able to end there.
    request.atomic = ending != subscriptions::Ending::kDeleted;
  }
  pass.send(std::move(request));
}

}  // namespace kubus::controllers::problems
