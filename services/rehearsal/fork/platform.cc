#include "services/rehearsal/fork/platform.h"

#include <boost/json/serialize.hpp>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/cloud/balancers/plan.h"
#include "services/cloud/queues/plan.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::rehearsal {

Platform::Platform(bus::Ports ports, const ClusterName& cluster, const Present& present)
    : present_(present),
      client_(ports, {cluster, Actor("cloud")}),
      unused_(ports, client_, {.kind = &schema::builtin_kind("", "services")}),
      recorder_(ports, client_, {.component = "service-controller"}),
      shared_{ports, client_, unused_, unused_, recorder_, {}},
      volumes_(shared_, working_provisioners()) {
  for (const Object& service : present.snapshot().objects(schema::builtin_kind("", "services"))) {
    if (!present.find(diagnosis::problem_key(service.key()))) on_object(service);
  }
}

// A provisioner works if it is part of Kubus, is registered or has created a volume, and no claim
// that waits for it has a Problem.
cloud::Volumes::Provisioners Platform::working_provisioners() {
  auto all = [&](const char* group, const char* resource) -> const std::vector<Object>& {
    return present_.snapshot().objects(schema::builtin_kind(group, resource));
  };
  cloud::Volumes::Provisioners out{{std::string(storage::kNfsProvisioner), this}};
  for (const Object& storage_class : all("storage.k8s.io", "storageclasses")) {
    std::string name = storage::provisioner_of(storage_class);
    if (name.starts_with("kubus.io/")) out.emplace(name, this);
  }
  for (const Object& driver : all("storage.k8s.io", "csidrivers")) out.emplace(driver.name(), this);
  for (const Object& volume : all("", "persistentvolumes")) {
    if (auto name = volume.annotation(storage::kProvisionedBy)) out.emplace(*name, this);
  }
  for (const Object& claim : all("", "persistentvolumeclaims")) {
    if (storage::volume_of(claim).empty() && present_.find(diagnosis::problem_key(claim.key())))
      out.erase(std::string(claim.annotation(storage::kClaimProvisioner).value_or("")));
  }
  out.erase(std::string(storage::kLocalProvisioner));  // the controllers create its volumes
  return out;
}

void Platform::create(const Object& claim, const Object&, Created done) {
  boost::json::object source{{"driver", "rehearsal.kubus.io"}, {"volumeHandle", claim.uid()}};
  done(boost::json::object{{"csi", std::move(source)}});
}

void Platform::remove(const Object&, std::function<void(Status)> done) {
  done({});
}

void Platform::on_object(const Object& object) {
  if (object.kind().builtin_resource() == "queues") return on_queue(object);
  if (object.kind().builtin_resource() != "services") return;
  const auto* spec = object.as<core::v1::Service>()->spec();
  cloud::BalancerClass own{string_of(get(spec, &core::v1::ServiceSpec::load_balancer_class))};
  if (cloud::need_of(object, own) == cloud::Need::kRemoval)
    client_.call(cloud::release_request(object), [](const Result<kit::Answer>&) {});
}

// A write that conflicts is repeated with the event of the other write.
void Platform::on_queue(const Object& queue) {
  auto ignore = [](const Result<Object>&) {};
  if (queue.terminating()) {
    if (!storage::has_finalizer(queue, cloud::kFinalizerOfQueue)) return;
    auto patch = storage::patch_removing_finalizer(queue, cloud::kFinalizerOfQueue);
    return client_.merge_patch(queue.key(), boost::json::serialize(patch),
                               {.revision = queue.revision()}, ignore);
  }
  const schema::KindInfo& secrets = schema::builtin_kind("", "secrets");
  if (!present_.find({&secrets, std::string(queue.ns()), cloud::secret_name_of(queue)}))
    client_.create(secrets, queue.ns(), cloud::secret_for(queue, "-", "-"), {}, ignore);
}

}  // namespace kubus::rehearsal
