#include "services/controllers/volumesnapshots/definitions.h"

#include <boost/json/parse.hpp>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/storage/volume_snapshots.h"

namespace kubus::controllers::volumesnapshots {
namespace {

// Other drivers can use these definitions too, so the kinds that only administrators and
// controllers write keep unknown fields.
constexpr std::string_view kSpecs = R"({
"volumesnapshots": {"scope": "Namespaced", "names": {"kind": "VolumeSnapshot", "shortNames": ["vs"]},
  "versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"status": {}},
    "additionalPrinterColumns": [
      {"name": "Ready", "type": "boolean", "jsonPath": ".status.readyToUse"},
      {"name": "Claim", "type": "string", "jsonPath": ".spec.source.persistentVolumeClaimName"},
      {"name": "Size", "type": "string", "jsonPath": ".status.restoreSize"},
      {"name": "Taken", "type": "date", "jsonPath": ".status.creationTime"},
      {"name": "Error", "type": "string", "jsonPath": ".status.error.message"}],
    "schema": {"openAPIV3Schema": {"type": "object", "required": ["spec"],
      "description": "The files of a claim at one instant.", "properties": {
      "status": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
      "spec": {"type": "object", "required": ["source"], "properties": {
        "volumeSnapshotClassName": {"type": "string", "minLength": 1},
        "source": {"type": "object", "minProperties": 1, "maxProperties": 1,
          "x-kubernetes-validations": [{"rule": "self == oldSelf", "message": "can't be changed"}],
          "properties": {"persistentVolumeClaimName": {"type": "string", "minLength": 1},
                         "volumeSnapshotContentName": {"type": "string", "minLength": 1}}}}}}}}}]},
"volumesnapshotcontents": {"scope": "Cluster", "names": {"kind": "VolumeSnapshotContent", "shortNames": ["vsc"]},
  "versions": [{"name": "v1", "served": true, "storage": true, "subresources": {"status": {}},
    "schema": {"openAPIV3Schema": {"type": "object", "required": ["spec"],
      "description": "Connects a VolumeSnapshot to its driver's snapshot.", "properties": {
      "status": {"type": "object", "x-kubernetes-preserve-unknown-fields": true},
      "spec": {"type": "object", "x-kubernetes-preserve-unknown-fields": true,
        "required": ["driver", "deletionPolicy", "source", "volumeSnapshotRef"],
        "properties": {"deletionPolicy": {"type": "string", "enum": ["Delete", "Retain"]}}}}}}}]},
"volumesnapshotclasses": {"scope": "Cluster", "names": {"kind": "VolumeSnapshotClass", "shortNames": ["vsclass"]},
  "versions": [{"name": "v1", "served": true, "storage": true,
    "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true,
      "description": "The driver of VolumeSnapshots, and whether their files outlive them.",
      "required": ["driver", "deletionPolicy"],
      "properties": {"deletionPolicy": {"type": "string", "enum": ["Delete", "Retain"]}}}}}]}})";

// No manager keeps a field that the usual definitions set, so a server-side apply has no conflict.
constexpr std::string_view kReleaseFields = R"({"metadata": {"managedFields": [
  {"manager": "kubus", "operation": "Update", "apiVersion": "apiextensions.k8s.io/v1",
   "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:group": {}}}}]}})";

}  // namespace

volumes::Plan plan_definition(std::string_view resource) {
  boost::json::object body{{"spec", boost::json::parse(kSpecs).at(resource)}};
  make_object(body, "spec")["group"] = snapshots::kApiGroup;
  make_object(make_object(body, "spec"), "names")["plural"] = resource;
  make_object(make_object(body, "metadata"), "annotations")["api-approved.kubernetes.io"] =
      "unapproved, a short form by Kubus";
  const ObjectKey key{&schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions"),
                      "", std::string(resource).append(".").append(snapshots::kApiGroup)};
  return {.writes = {volumes::creation(key, std::move(body)),
                     {.key = key, .body = boost::json::parse(kReleaseFields).as_object()}}};
}

}  // namespace kubus::controllers::volumesnapshots
