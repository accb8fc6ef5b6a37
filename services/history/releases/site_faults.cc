#include "services/history/releases/site_faults.h"

#include <algorithm>
#include <boost/json/value.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/references/references.h"

namespace kubus::releases {
namespace {

// Returns an empty object if it is missing or hidden.
boost::json::object value_at(diagnosis::View& view, const ObjectKey& key) {
  const Object object = view.find(key).value_or(Object());
  if (!object) return {};
  return codec::to_value(object.kind(), object.bytes()).as_object();
}

bool leads_to(diagnosis::View& view, const ObjectKey& route, const ObjectKey& workload) {
  const boost::json::object whole = value_at(view, workload);
  const boost::json::object& labels =
      object_in(object_in(object_in(object_in(whole, "spec"), "template"), "metadata"), "labels");
  auto selects_it = [&](const references::Reference& backend) {
    if (backend.target.kind->builtin_resource() != "services" || backend.target.ns != workload.ns)
      return false;
    const boost::json::object service = value_at(view, backend.target);
    const boost::json::object& selector = object_in(object_in(service, "spec"), "selector");
    return !selector.empty() && std::ranges::all_of(selector, [&](const auto& label) {
      return value_in(labels, label.key()) == label.value();
    });
  };
  return std::ranges::any_of(references::references_of(*route.kind, value_at(view, route)),
                             selects_it);
}

}  // namespace

Part::Requests judge_sites(diagnosis::View& view, const ObjectKey& workload, int64_t released,
                           int64_t next) {
  using diagnosis::Reason;
  Part::Requests out = Part::Requests::kFine;
  for (const Object& problem : view.list(schema::builtin_kind("kubus.io", "problems"), workload.ns)
                                   .value_or(diagnosis::View::Objects())) {
    const auto* spec = diagnosis::spec_of(problem);
    if (spec == nullptr || spec->subject() == nullptr) continue;
    const std::string_view reason = text_of(spec->reason());
    // The start of a Problem is that of an interval.
    const int64_t start = spec->start().value_or(0) + requests::kIntervalSeconds;
    if (start > next ||
        (reason != name_of(Reason::kRequestsFailing) && reason != name_of(Reason::kPagesMissing)))
      continue;
    for (const std::string_view resource : requests::kRouteResources) {
      const ObjectKey route{&requests::route_kind(resource), workload.ns,
                            string_of(spec->subject()->name())};
      if (route.kind->kind != text_of(spec->subject()->kind())) continue;
      const bool is_own = leads_to(view, route, workload), is_new = start > released;
      if (is_own && is_new) return Part::Requests::kFailing;
      if (is_own || is_new) out = Part::Requests::kDoubtful;
    }
  }
  return out;
}

}  // namespace kubus::releases
