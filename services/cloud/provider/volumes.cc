#include "services/cloud/provider/volumes.h"

#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "services/cloud/provider/nodes_json.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

json::value without_status(const Object& object) {
  json::value out = codec::to_value(object.kind(), object.bytes());
  out.as_object().erase("status");
  out.at("metadata").as_object().erase("managedFields");
  return out;
}

Result<json::object> volume_fields(const json::object& answer, int64_t requested,
                                   const std::string& provider) {
  auto invalid = [&](const char* what) {
    return Error(Code::kInternal, "cloud provider " + provider + " answered " + what);
  };
  json::object out;
  for (const char* source : {"nfs", "local", "hostPath"}) {
    if (const json::value* v = answer.if_contains(source)) out[source] = *v;
  }
  if (out.size() != 1) return invalid("without exactly one of nfs, local and hostPath");
  if (const json::value* v = answer.if_contains("nodeAffinity")) out["nodeAffinity"] = *v;
  if (const json::value* bytes = answer.if_contains("capacityBytes")) {
    if (!bytes->is_int64() || bytes->get_int64() < requested)
      return invalid("with a capacityBytes that isn't a number of at least the requested size");
    out["capacity"] = json::object{{"storage", std::to_string(bytes->get_int64())}};
  }
  return out;
}

}  // namespace

void ProviderVolumes::create(const Object& claim, const Object& storage_class, Created done) {
  int64_t bytes = storage::requested(claim).units();
  json::object request{{"name", storage::new_volume_name(claim)},
                       {"capacityBytes", bytes},
                       {"claim", without_status(claim)},
                       {"storageClass", without_status(storage_class)}};
  if (auto name = claim.annotation(storage::kSelectedNode)) {
    Object node = shared_.nodes.find("", *name);
    if (!node)
      return done(
          Error(Code::kNotFound, "the selected node " + std::string(*name) + " is unknown"));
    request["node"] = node_json(node);
  }
  provider_.request("create-volume", std::move(request),
                    [this, bytes, done = std::move(done)](const Result<json::object>& answer) {
                      done(answer ? volume_fields(*answer, bytes, provider_.name()) : answer);
                    });
}

void ProviderVolumes::remove(const Object& volume, std::function<void(Status)> done) {
  provider_.request("delete-volume", {{"name", volume.name()}, {"volume", without_status(volume)}},
                    [done = std::move(done)](const Result<json::object>& answer) {
                      done(answer ? Status() : Status(answer.error()));
                    });
}

}  // namespace kubus::cloud
