// Guard and StandingGuard. The executor records their writers (services/store/guards).
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/test_requests/test_requests.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

void validate_test_plan(const json::object& spec, FieldErrors* errors) {
  if (number_in(spec, "watchSeconds") == 0)
    errors->required("spec.watchSeconds", "test requests need a time to watch them");
  test_requests::Plan plan = test_requests::plan_from(value_in(spec, "testRequests"));
  if (Status s = test_requests::check(plan); !s)
    errors->forbidden("spec.testRequests", s.error().message);
}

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
    if (spec.contains("testRequests")) validate_test_plan(spec, errors);
  }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    for (const char* key :
         {"writer", "firstRevision", "lastRevision", "watchUntil", "confirmBy", "confirmTime"})
      carry(object_in(before, "status"), make_object(after, "status"), key);
  }
};

class StandingGuardRules final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override {
    return validation::check_dns1123_label(name);
  }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    carry(object_in(before, "status"), make_object(after, "status"), "writer");
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Guard, GuardRules);
KUBUS_KIND("kubus.io", StandingGuard, StandingGuardRules);

}  // namespace kubus::store::kinds
