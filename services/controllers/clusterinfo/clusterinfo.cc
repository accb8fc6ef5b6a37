// Publishes the address and the CA of the API in the ConfigMap kube-public/cluster-info, where
// tools that register a cluster look for them. Loop thread only.
#include <string>

#include "bus/kit/reconciler.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/controllers/controller.h"
#include "services/controllers/values.h"

namespace kubus::controllers::clusterinfo {
namespace {

namespace json = boost::json;

constexpr const char* kPublic = "kube-public";
constexpr const char* kInfo = "cluster-info";
constexpr const char* kManagerLabel = "app.kubernetes.io/managed-by";

// Returns the text or number at a JSON pointer; "" : there is none.
std::string text_at(const Object& object, std::string_view pointer) {
  if (!object) return "";
  json::value whole = codec::to_value(object.kind(), object.bytes());
  boost::system::error_code absent;
  const json::value* found = whole.find_pointer(pointer, absent);
  if (found == nullptr) return "";
  return found->is_string() ? std::string(found->get_string()) : json::serialize(*found);
}

}  // namespace

class ClusterInfo : public Controller {
 public:
  explicit ClusterInfo(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void reconcile(kit::Pass& pass);

  kit::Informer& services_;
  kit::Informer& endpoints_;
  kit::Informer maps_;  // of kube-public
  kit::Reconciler reconciler_;
};

ClusterInfo::ClusterInfo(Shared& shared)
    : services_(shared.informers.of("", "services")),
      endpoints_(shared.informers.of("", "endpoints")),
      maps_(shared.ports, shared.client,
            {.kind = &schema::builtin_kind("", "configmaps"), .ns = kPublic}),
      reconciler_(shared.ports, shared.client, {.name = kInfo}, {&services_, &endpoints_, &maps_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  for (kit::Informer* informer : {&services_, &endpoints_, &maps_}) {
    informer->on_change([this](const kit::Informer::Change& c) {
      const Object& any = c.now ? c.now : c.before;
      if (any && (any.ns() == kPublic || any.name() == "kubernetes"))
        reconciler_.add(kInfo, revision_of(c));
    });
  }
  maps_.start();
}

void ClusterInfo::reconcile(kit::Pass& pass) {
  std::string ca = text_at(maps_.find(kPublic, "kube-root-ca.crt"), "/data/ca.crt");
  std::string port = text_at(services_.find("default", "kubernetes"), "/spec/ports/0/targetPort");
  if (ca.empty() || port.empty()) return;
  // An API on a loopback address has no endpoint.
  std::string address =
      text_at(endpoints_.find("default", "kubernetes"), "/subsets/0/addresses/0/ip");
  std::string config =
      "apiVersion: v1\nkind: Config\nclusters:\n- name: \"\"\n  cluster:\n"
      "    certificate-authority-data: " +
      codec::base64(as_bytes(ca)) + "\n    server: https://" +
      (address.empty() ? "127.0.0.1" : address) + ":" + port + "\n";
  json::object wanted{{"data", json::object{{"kubeconfig", config}}}};
  Object info = maps_.find(kPublic, kInfo);
  if (!info) {
    wanted["metadata"] =
        json::object{{"name", kInfo}, {"labels", json::object{{kManagerLabel, "kubus"}}}};
    return pass.create(*maps_.options().kind, kPublic, wanted);
  }
  if (info.label(kManagerLabel) == "kubus" && text_at(info, "/data/kubeconfig") != config)
    pass.merge_patch(info.key(), json::serialize(wanted), "", info.uid(), info.revision());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<ClusterInfo>(shared);
}

}  // namespace kubus::controllers::clusterinfo
