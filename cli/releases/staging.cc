#include "cli/releases/staging.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <utility>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/releases/releases.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/points.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/releases/origin.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

// Each request of the cluster also has the Release's status.
bool fits_with_status(const releasing::Step& step) {
  wire::RequestT request = releasing::request_of(step);
  request.operations.push_back(std::make_unique<wire::OperationT>());
  return inquiry::check_request_limits(request).ok();
}

std::string name_for(Session& session, std::string start) {
  constexpr size_t kMaxStart = 40, kSuffixLength = 6;
  start.resize(std::min(start.size(), kMaxStart));
  std::ranges::replace_if(
      start, [](char c) { return c == '.' || c == '_'; }, '-');
  return start + "-" + session.host().ports().random.suffix(kSuffixLength);
}

// Adds to spec.staged what it has created, also before an error.
Status stage(Session& session, const ObjectKey& release, const std::vector<Buffer>& parts,
             json::array* staged) {
  constexpr size_t kSaltLength = 32;
  for (const Buffer& part : parts) {
    const std::string name = fmt::format("{}-{}", release.name, staged->size() + 1);
    const std::string salt = session.host().ports().random.suffix(kSaltLength);
    const json::object object{
        {"metadata", json::object{{"name", name}}}, {"data", codec::base64(part)}, {"salt", salt}};
    auto request = kit::create_request(releasing::staged_kind(), release.ns, object, {});
    const auto answer = request ? call_without_undo(session, *std::move(request)) : request.error();
    const auto created =
        answer ? inquiry::object_in(*answer, releasing::staged_kind(), answer->outcome().object())
               : answer.error();
    if (!created) return created.error();
    staged->push_back({{"name", name},
                       {"uid", created->uid()},
                       {"digest", releasing::digest_of_part(salt, part)}});
  }
  return {};
}

Status create(Session& session, const ObjectKey& release, const Script& script,
              const ReleaseOrder& order, const json::array& staged) {
  const std::string command = group_of_command(session) + origin_of_command();
  const json::object spec{
      {"applications", json::array(order.applications.begin(), order.applications.end())},
      {"commit", releases::commit_in(kit::id_in_group(command)).short_text()},
      {"steps", releasing::outline_of(script.plan)},
      {"staged", staged},
      {"plannedAt", order.planned_at.value()}};
  auto request = kit::create_request(
      *release.kind, release.ns,
      json::object{{"metadata", json::object{{"name", release.name}}}, {"spec", spec}},
      {.field_manager = "kubus", .return_object = false});
  if (!request) return request.error();
  // The store takes the group of the Release's requests from this id.
  request->id = kit::id_in_group(kit::kNoUndoGroupPrefix + command);
  const auto answer = session.call(*std::move(request));
  return answer ? Status() : answer.error();
}

}  // namespace

Result<Revision> present_revision(Session& session) {
  const auto range = inquiry::history_range(session);
  if (!range) return range.error();
  return range->newest;
}

Result<Submission> submit(Session& session, const Script& script, const ReleaseOrder& order) {
  using enum Submission::Outcome;
  const ObjectKey release{&releasing::kind(), script.ns, name_for(session, order.name)};
  const std::vector<Buffer> parts = releasing::parts_of(script.plan);
  auto fits = [](const auto& step) { return fits_with_status(*step); };
  if (parts.size() > releasing::kMaxParts || !std::ranges::all_of(script.plan.steps, fits))
    return Submission{kDeclined, {}, "it is too large"};
  json::array staged;
  const Status is_staged = stage(session, release, parts, &staged);
  const Status done = is_staged ? create(session, release, script, order, staged) : is_staged;
  if (done) return Submission{kAccepted, release};
  const Error& why = done.error();
  const bool is_unanswered = why.code == Code::kTimeout || why.code == Code::kUnavailable;
  if (is_staged && is_unanswered) {
    return Error(why.code,
                 fmt::format("{}\n  the cluster may run the release; `kubus get release/{} -n {}` "
                             "shows that",
                             why.message, release.name, release.ns));
  }
  if (session.interrupted()) return Error(Code::kTimeout, "interrupted; nothing was changed");
  for (const json::value& part : staged) {
    const ObjectKey key{&releasing::staged_kind(), release.ns, string_in(part, "name")};
    (void)call_without_undo(session, kit::delete_request(key, std::nullopt, {}));
  }
  if (is_staged && why.code == Code::kConflict) return Submission{kNotItsTurn};
  return Submission{
      kDeclined,
      {},
      why.code == Code::kNotFound ? "it has an earlier version of Kubus" : why.message};
}

}  // namespace kubus::cli
