// Guard: its spec. The executor records the writer and the changes (services/store/guards).
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class GuardRules final : public KindBehaviour {
 public:
  // The name is a part of the source of the Guard's requests, whose length is limited.
  std::string check_name(std::string_view name) const override {
    return validation::check_dns1123_label(name);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    if (before != nullptr && object_in(*before, "spec") != spec)
      errors->forbidden("spec", "the spec of a Guard can't be changed");
    if (number_in(spec, "watchSeconds") == 0 && number_in(spec, "confirmSeconds") == 0)
      errors->required("spec", "watchSeconds or confirmSeconds must be set");
    if (flag_in(spec, "canary") && number_in(spec, "watchSeconds") == 0)
      errors->required("spec.watchSeconds", "a canary needs a time to watch it");
  }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    for (const char* key :
         {"writer", "firstRevision", "lastRevision", "watchUntil", "confirmBy", "confirmTime"})
      carry(object_in(before, "status"), make_object(after, "status"), key);
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Guard, GuardRules);

}  // namespace kubus::store::kinds
