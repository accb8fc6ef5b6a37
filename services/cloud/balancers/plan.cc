#include "services/cloud/balancers/plan.h"

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

// The store fills the default in.
json::array canonical(json::array ingress) {
  for (json::value& v : ingress) {
    json::object* entry = v.if_object();
    if (entry && entry->contains("ip") && !entry->contains("ipMode")) (*entry)["ipMode"] = "VIP";
  }
  return ingress;
}

}  // namespace

Need need_of(const Object& service, const BalancerClass& own) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  std::string_view type = spec ? text_of(spec->type()) : std::string_view();
  std::string_view cls = spec ? text_of(spec->load_balancer_class()) : std::string_view();
  if (cls != own.name && !(cls.empty() && own.is_default)) return Need::kNone;
  if (type == "LoadBalancer" && !service.terminating()) return Need::kBalancer;
  return storage::has_finalizer(service, kFinalizer) ? Need::kRemoval : Need::kNone;
}

bool has_ingress(const Object& service, const json::array& ingress) {
  json::value status = codec::part_to_value(service.kind(), service.bytes(), "status");
  return canonical(array_in(value_in(status, "loadBalancer"), "ingress")) == canonical(ingress);
}

std::string ingress_patch(json::array ingress) {
  json::value list(canonical(std::move(ingress)));
  if (list.get_array().empty()) list = nullptr;
  return json::serialize(
      json::object{{"status", {{"loadBalancer", {{"ingress", std::move(list)}}}}}});
}

wire::RequestT release_request(const Object& service) {
  kit::WriteOptions options;
  options.uid = service.uid();
  options.subresource = "status";
  wire::RequestT request = kit::merge_patch_request(service.key(), ingress_patch({}), options);
  options.subresource = "";
  wire::RequestT last = kit::merge_patch_request(
      service.key(), json::serialize(storage::patch_removing_finalizer(service, kFinalizer)),
      options);
  request.operations.push_back(std::move(last.operations.front()));
  request.atomic = true;
  return request;
}

}  // namespace kubus::cloud
