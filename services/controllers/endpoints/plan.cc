#include "services/controllers/endpoints/plan.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <map>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/endpoints/patches.h"
#include "services/controllers/endpointslice/plan.h"
#include "services/controllers/values.h"

namespace kubus::controllers::endpoints {
namespace {

namespace json = boost::json;

constexpr const char* kOverCapacity = "endpoints.kubernetes.io/over-capacity";

// The ready and the other addresses that have the same ports.
struct Subset {
  std::vector<json::object> ready, other;
};

json::object address_of(const json::object& endpoint) {
  const json::array& addresses = array_in(endpoint, "addresses");
  json::object out{{"ip", addresses.empty() ? json::value("") : addresses[0]}};
  for (const char* field : {"hostname", "nodeName", "targetRef"}) {
    if (const json::value* v = endpoint.if_contains(field)) out[field] = *v;
  }
  return out;
}

class EndpointsPlanner {
 public:
  EndpointsPlanner(const Object& service, const std::vector<Object>& slices, size_t max_addresses)
      : service_(service), room_(max_addresses) {
    // Endpoints have addresses of the primary family only.
    std::string family = endpointslice::families_of(service).front();
    for (const Object& slice : slices) {
      if (slice.terminating()) continue;
      json::value whole =
          codec::to_value(slice.kind(), slice.bytes(), {}, patch::FieldsForm::kOpaque);
      if (text_in(whole.as_object(), "addressType") == family) add(whole.as_object());
    }
  }

  json::object run() {
    bool over = truncate(&Subset::ready);
    over |= truncate(&Subset::other);
    json::array subsets;
    for (auto& [ports, subset] : subsets_) {
      json::object out;
      if (!subset.ready.empty()) out["addresses"] = sorted(std::move(subset.ready));
      if (!subset.other.empty()) out["notReadyAddresses"] = sorted(std::move(subset.other));
      if (out.empty()) continue;
      out["ports"] = json::parse(ports);
      subsets.push_back(std::move(out));
    }
    json::object labels = endpointslice::inherited_labels(service_), annotations;
    labels[kManagedBy] = kManager;
    if (over) annotations[kOverCapacity] = "truncated";
    json::object meta = {{"name", service_.name()}, {"labels", std::move(labels)}};
    if (!annotations.empty()) meta["annotations"] = std::move(annotations);
    return {{"metadata", std::move(meta)}, {"subsets", std::move(subsets)}};
  }

 private:
  void add(const json::object& slice) {
    // These Pods have none of the ports that the Service names.
    bool needs_ports = !Elements(service_.as<core::v1::Service>()->spec()->ports()).empty();
    if (needs_ports && array_in(slice, "ports").empty()) return;
    Subset& subset = subsets_[json::serialize(array_in(slice, "ports"))];
    for (const json::value& v : array_in(slice, "endpoints")) {
      const json::object& conditions = object_in(v.as_object(), "conditions");
      bool ready = flag_in(conditions, "ready");
      if (!ready && flag_in(conditions, "terminating")) continue;
      (ready ? subset.ready : subset.other).push_back(address_of(v.as_object()));
    }
  }

  // Returns whether addresses had to be dropped.
  bool truncate(std::vector<json::object> Subset::*list) {
    bool dropped = false;
    for (auto& [ports, subset] : subsets_) {
      dropped |= (subset.*list).size() > room_;
      (subset.*list).resize(std::min((subset.*list).size(), room_));
      room_ -= (subset.*list).size();
    }
    return dropped;
  }

  static json::array sorted(std::vector<json::object> addresses) {
    std::sort(addresses.begin(), addresses.end(), [](const json::object& a, const json::object& b) {
      return text_in(a, "ip") < text_in(b, "ip");
    });
    json::array out;
    for (json::object& a : addresses) out.push_back(std::move(a));
    return out;
  }

  const Object& service_;
  size_t room_;
  std::map<std::string, Subset> subsets_;  // by ports
};

}  // namespace

Plan plan(const Object& service, const std::vector<Object>& slices, const Object& endpoints,
          size_t max_addresses) {
  json::object wanted = EndpointsPlanner(service, slices, max_addresses).run();
  if (!endpoints) return {std::move(wanted), ""};
  return {std::nullopt, patch_to(endpoints, wanted, "subsets")};
}

}  // namespace kubus::controllers::endpoints
