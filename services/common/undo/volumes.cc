#include "services/common/undo/volumes.h"

#include <boost/json.hpp>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/member.h"
#include "services/common/inquiry/events.h"

namespace kubus::inquiry {

namespace json = boost::json;
using codec::member;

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
  erase_members(&claim->body, {"metadata", "annotations"},
                {"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
                 "volume.kubernetes.io/selected-node"});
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

Status plan_volumes(Source& source, std::vector<UndoStep>* steps) {
  std::vector<UndoStep> of_volumes;
  std::set<std::string> names;
  for (UndoStep& claim : *steps) {
    const json::value* name = member(member(&claim.body, "spec"), "volumeName");
    if (claim.action != UndoStep::Action::kCreate || name == nullptr ||
        claim.key.kind->resource != "persistentvolumeclaims")
      continue;
    ObjectKey key{&schema::builtin_kind("", "persistentvolumes"), "",
                  std::string(name->as_string())};
    auto volume = current_value(source, key);
    if (!volume) return volume.error();
    names.insert(key.name);
    of_volumes.push_back(plan_binding(key, *volume, &claim));
  }
  // Creating a deleted volume's object again wouldn't bring back its data.
  std::erase_if(*steps, [&](const UndoStep& s) {
    return s.key.kind->resource == "persistentvolumes" && names.contains(s.key.name);
  });
  steps->insert(steps->end(), of_volumes.begin(), of_volumes.end());
  return {};
}

}  // namespace kubus::inquiry
