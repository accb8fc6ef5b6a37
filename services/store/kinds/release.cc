// Release and StagedManifest. The executor records the writer and the changes
// (services/store/releases).
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class ReleaseRules final : public KindBehaviour {
 public:
  // The name is a part of the source of the Release's requests, whose length is limited.
  std::string check_name(std::string_view name) const override {
    return validation::check_dns1123_label(name);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    constexpr size_t kMaxParts = 16, kMaxApplications = 512;
    json::object spec = object_in(object, "spec");
    if (const size_t parts = array_in(spec, "staged").size(); parts == 0 || parts > kMaxParts)
      errors->forbidden("spec.staged", "must name 1 to 16 StagedManifests");
    if (array_in(spec, "applications").size() > kMaxApplications)
      errors->forbidden("spec.applications", "must name at most 512 applications");
    if (before == nullptr) return;
    const json::object& former = object_in(*before, "spec");
    if (flag_in(spec, "cancelled")) carry(former, spec, "cancelled");
    if (former != spec) errors->forbidden("spec", "a Release can only be cancelled");
  }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    for (const char* key :
         {"writer", "source", "command", "submittedAt", "firstRevision", "lastRevision"})
      carry(object_in(before, "status"), make_object(after, "status"), key);
  }
};

// Nobody can edit a StagedManifest, so nobody could remove these fields.
class StagedManifestRules final : public KindBehaviour {
 public:
  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    for (const std::string field : {"finalizers", "ownerReferences"}) {
      if (!array_in(object_in(object, "metadata"), field).empty())
        errors->forbidden("metadata." + field, "a StagedManifest can't have any");
    }
  }
};

}  // namespace

KUBUS_KIND("kubus.io", StagedManifest, StagedManifestRules);
KUBUS_KIND("kubus.io", Release, ReleaseRules);

}  // namespace kubus::store::kinds
