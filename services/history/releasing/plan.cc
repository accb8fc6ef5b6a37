#include "services/history/releasing/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/bus/walked_bytes.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/registry.h"
#include "schemas/lib/token/person.h"

namespace kubus::releasing {
namespace {

// The store trusts the controllers with more than a client: with the results of conversions, and
// with the status of the Release.
bool is_plain_write(const wire::Operation& op) {
  using enum wire::Verb;
  const bool writes =
      op.verb() == Create || op.verb() == Patch || op.verb() == Apply || op.verb() == Delete;
  return writes && text_of(op.subresource()).empty() && op.lane() == nullptr &&
         op.connect() == nullptr && op.converted_old() == nullptr && op.converted_new() == nullptr;
}

bool is_sound(const wire::PlannedStep& step, size_t* walked) {
  for (const auto* text : {step.title(), step.group(), step.resource(), step.namespace_(),
                           step.name(), step.uid(), step.pod_selector(), step.container()})
    *walked += text_of(text).size();
  size_t operations = 0;
  for (const wire::Operation* op : Elements(step.operations())) {
    if (!is_plain_write(*op)) return false;
    *walked += walked_bytes(*op);
    ++operations;
  }
  if (step.action() == Action::Write) return operations > 0;
  return step.action() <= Action::MAX && !text_of(step.name()).empty() &&
         schema::builtin_registry().by_resource(text_of(step.group()), text_of(step.resource())) !=
             nullptr;
}

}  // namespace

ObjectKey subject_of(const Step& step) {
  return {schema::builtin_registry().by_resource(step.group, step.resource), step.namespace_,
          step.name};
}

wire::RequestT request_of(const Step& step) {
  wire::RequestT out;
  for (const auto& op : step.operations) {
    out.operations.push_back(std::make_unique<wire::OperationT>(*op));
    out.operations.back()->return_object = false;
  }
  return out;
}

std::vector<Buffer> parts_of(const Plan& plan) {
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::ReleasePlan::Pack(builder, &plan));
  const ByteView whole(builder.GetBufferPointer(), builder.GetSize());
  std::vector<Buffer> out;
  for (size_t at = 0; at < whole.size(); at += kPartBytes) {
    const ByteView part = whole.subspan(at, std::min(kPartBytes, whole.size() - at));
    out.emplace_back(part.begin(), part.end());
  }
  return out;
}

std::string digest_of_part(std::string_view salt, ByteView data) {
  return token::digest_of(std::string(salt).append(as_text(data)));
}

Result<Plan> read_plan(ByteView bytes) {
  constexpr flatbuffers::uoffset_t kMaxDepth = 8, kMaxTables = 20'000;
  const Error malformed(Code::kInvalid, "its staged manifests are no valid plan");
  flatbuffers::Verifier verifier(bytes.data(), bytes.size(), kMaxDepth, kMaxTables);
  if (bytes.empty() || !wire::VerifyReleasePlanBuffer(verifier)) return malformed;
  const wire::ReleasePlan& stored = *wire::GetReleasePlan(bytes.data());
  size_t walked = 0;
  for (const wire::PlannedStep* step : Elements(stored.steps())) {
    if (!is_sound(*step, &walked) || walked > bytes.size()) return malformed;
    if (step->action() == Action::Snapshot && stored.snapshots() == nullptr) return malformed;
  }
  Plan out;
  stored.UnPackTo(&out);
  return out;
}

boost::json::array outline_of(const Plan& plan) {
  boost::json::array out;
  for (const auto& step : plan.steps)
    out.push_back({{"action", wire::EnumNameStepAction(step->action)}, {"subject", step->title}});
  return out;
}

}  // namespace kubus::releasing
