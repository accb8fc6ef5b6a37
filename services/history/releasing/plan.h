// The steps of a Release with their manifests, and their form as StagedManifests. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "schemas/bus/release_plan_generated.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::releasing {

using Plan = wire::ReleasePlanT;
using Step = wire::PlannedStepT;
using Action = wire::StepAction;

inline constexpr size_t kPartBytes = size_t{1} << 20, kMaxParts = 16;

// The key has no kind if the step has no subject.
ObjectKey subject_of(const Step& step);
inline bool starts_job(const Step& step) {
  return step.action == Action::Write && step.resource == "jobs";
}
inline bool starts_guard(const Step& step) {
  return step.action == Action::Write && step.resource == "guards";
}
// Returns the request of a Write, without an id.
wire::RequestT request_of(const Step& step);

// Returns the `data` of the StagedManifests.
std::vector<Buffer> parts_of(const Plan& plan);
std::string digest_of_part(std::string_view salt, ByteView data);
// Takes the joined parts. kInvalid: they are malformed, or a step is one that no client may order.
Result<Plan> read_plan(ByteView bytes);

// Returns the spec.steps of a Release.
boost::json::array outline_of(const Plan& plan);

}  // namespace kubus::releasing
