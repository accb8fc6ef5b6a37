#include "services/history/undo/volumes.h"

#include <boost/json.hpp>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/member.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::undo {

namespace json = boost::json;
using codec::member;

namespace {

void unbind_claim(UndoStep* claim) {
  erase_members(&claim->body, {"metadata", "annotations"},
                {storage::kBindCompleted, storage::kBoundByController, storage::kSelectedNode,
                 storage::kRestoresClaim});
}

// The volume needs no write: the controller binds it to the claim with this annotation.
UndoStep attach_kept(const ObjectKey& volume, UndoStep* claim, std::string note) {
  unbind_claim(claim);
  make_object(make_object(claim->body.as_object(), "metadata"),
              "annotations")[storage::kRestoresClaim] = "yes";
  claim->note = std::move(note);
  UndoStep step;
  step.key = volume;
  return nothing(std::move(step), "its claim attaches it");
}

// Creates the claim in a dry run. Returns kConflict if its files aren't kept.
Status probe_kept_files(inquiry::Source& source, const UndoStep& claim) {
  json::object body;
  json::object& meta = make_object(body, "metadata");
  meta["name"] = claim.key.name;
  make_object(meta, "annotations")[storage::kRestoresClaim] = "yes";
  body["spec"] = claim.body.at("spec");
  auto request = kit::create_request(*claim.key.kind, claim.key.ns, body, {});
  if (!request) return request.error();
  request->dry_run = true;
  auto answer = source.call(*std::move(request));
  return answer ? Status() : Status(answer.error());
}

constexpr const char* kFilesReturn = "its files were kept, and return with it";

Result<UndoStep> plan_unreadable_volume(inquiry::Source& source, const ObjectKey& key,
                                        UndoStep* claim) {
  Status kept = probe_kept_files(source, *claim);
  if (kept) return attach_kept(key, claim, kFilesReturn);
  switch (kept.error().code) {
    case Code::kConflict: {
      UndoStep step = plan_binding(key, nullptr, claim);
      claim->note += " (if its policy is Retain, an administrator's undo can bind it)";
      return step;
    }
    case Code::kNotFound:  // the namespace returns first
    case Code::kForbidden:
    case Code::kInvalid:
      return attach_kept(key, claim, "it returns only if its files are still kept");
    default:
      return kept.error();
  }
}

Result<UndoStep> plan_volume_of(inquiry::Source& source, const ObjectKey& key, UndoStep* claim) {
  auto volume = inquiry::read_object(source, key);
  if (volume && storage::has_files_of(*volume, claim->key.ns, claim->key.name))
    return attach_kept(key, claim, kFilesReturn);
  if (volume) return plan_binding(key, codec::to_value(*key.kind, volume->bytes()), claim);
  if (volume.error().code == Code::kNotFound) return plan_binding(key, nullptr, claim);
  if (volume.error().code == Code::kForbidden) return plan_unreadable_volume(source, key, claim);
  return volume.error();
}

bool creates_deleted_directory(const UndoStep& step) {
  return step.action == UndoStep::Action::kCreate &&
         step.key.kind->builtin_resource() == "persistentvolumes" &&
         string_in(member(&step.body, "spec"), "persistentVolumeReclaimPolicy") == "Delete" &&
         string_in(member(member(&step.body, "metadata"), "annotations"),
                   storage::kProvisionedBy) == storage::kLocalProvisioner;
}

}  // namespace

UndoStep plan_binding(const ObjectKey& key, const json::value& volume, UndoStep* claim) {
  UndoStep step;
  step.key = key;
  const json::value* spec = member(&volume, "spec");
  const json::value* holder = member(spec, "claimRef");
  bool taken = holder != nullptr && (string_in(holder, "namespace") != claim->key.ns ||
                                     string_in(holder, "name") != claim->key.name);
  bool deleted =
      volume.is_null() || !metadata_text(volume, "deletionTimestamp").empty() ||
      (holder != nullptr && string_in(spec, "persistentVolumeReclaimPolicy") == "Delete");
  unbind_claim(claim);
  if (deleted || taken) {
    erase_members(&claim->body, {"spec"}, {"volumeName"});
    claim->lost = true;
    claim->note = "the data of its volume " + key.name + " doesn't return";
    return nothing(std::move(step),
                   taken ? "another claim has it now" : "it was deleted with its claim");
  }
  if (holder == nullptr) return nothing(std::move(step), "it is free");
  step.action = UndoStep::Action::kPatch;
  step.uid = metadata_text(volume, "uid");
  step.body = json::parse(R"({"spec":{"claimRef":{"uid":null,"resourceVersion":null}}})");
  step.changes = {{"spec.claimRef.uid", json::value(string_in(holder, "uid")), std::nullopt}};
  return step;
}

Status plan_volumes(inquiry::Source& source, std::vector<UndoStep>* steps) {
  std::vector<UndoStep> of_volumes;
  std::set<std::string> names;
  for (UndoStep& claim : *steps) {
    const json::value* name = member(member(&claim.body, "spec"), "volumeName");
    if (claim.action != UndoStep::Action::kCreate || name == nullptr ||
        claim.key.kind->builtin_resource() != "persistentvolumeclaims")
      continue;
    ObjectKey key{&schema::builtin_kind("", "persistentvolumes"), "",
                  std::string(name->as_string())};
    auto step = plan_volume_of(source, key, &claim);
    if (!step) return step.error();
    names.insert(key.name);
    of_volumes.push_back(*std::move(step));
  }
  // Creating a deleted volume's object again wouldn't bring back its data.
  std::erase_if(*steps, [&](const UndoStep& s) {
    return s.key.kind->builtin_resource() == "persistentvolumes" && names.contains(s.key.name);
  });
  for (UndoStep& step : *steps) {
    if (!creates_deleted_directory(step)) continue;
    step = nothing(std::move(step), "its files were deleted with it");
    step.lost = true;
  }
  steps->insert(steps->end(), of_volumes.begin(), of_volumes.end());
  return {};
}

}  // namespace kubus::undo
