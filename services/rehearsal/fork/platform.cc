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
namespace {

// An attacher that takes longer is stuck, and stays so.
constexpr int64_t kAttachSeconds = 15;

}  // namespace

Platform::Platform(bus::Ports ports, const ClusterName& cluster, const Present& present)
    : present_(present),
      client_(ports, {cluster, Actor("cloud")}),
      attacher_(ports, {cluster, Actor("admin")}),
      unused_(ports, client_, {.kind = &schema::builtin_kind("", "services")}),
      recorder_(ports, client_, {.component = "service-controller"}),
      shared_{ports, client_, unused_, unused_, recorder_, {}},
      provisioners_{{std::string(storage::kNfsProvisioner), this}} {
  auto all = [&](const char* group, const char* resource) -> const std::vector<Object>& {
    return present.snapshot().objects(schema::builtin_kind(group, resource));
  };
  auto has_problem = [&](const Object& object) {
    return bool(present.find(diagnosis::problem_key(object.key())));
  };
  for (const auto* objects :
       {&all("storage.k8s.io", "storageclasses"), &all("storage.k8s.io", "csidrivers"),
        &all("", "persistentvolumes")}) {
    for (const Object& object : *objects) learn_provisioner(object);
  }
  volumes_.emplace(shared_, provisioners_);
  for (const Object& claim : all("", "persistentvolumeclaims")) {
    if (storage::volume_of(claim).empty() && has_problem(claim))
      stuck_.emplace(claim.ns(), storage::class_of_claim(claim).value_or(""));
  }
  for (const Object& service : all("", "services")) {
    if (!has_problem(service)) on_object(service);
  }
  for (const Object& attachment : all("storage.k8s.io", "volumeattachments")) {
    int64_t changed = attachment.meta().deletion_timestamp().value_or(
        attachment.meta().creation_timestamp().value_or(0));
    if (ports.clock.wall_seconds() - changed < kAttachSeconds) on_attachment(attachment);
  }
}

// A provisioner exists if it is part of Kubus, is registered or has created a volume.
bool Platform::learn_provisioner(const Object& object) {
  std::string_view resource = object.kind().builtin_resource();
  std::string name;
  if (resource == "csidrivers") name = object.name();
  if (resource == "persistentvolumes")
    name = object.annotation(storage::kProvisionedBy).value_or("");
  if (resource == "storageclasses" && storage::provisioner_of(object).starts_with("kubus.io/"))
    name = storage::provisioner_of(object);
  // The controllers create local volumes.
  return !name.empty() && name != storage::kLocalProvisioner &&
         provisioners_.emplace(name, this).second;
}

// A claim that is like a stuck one gets no answer either.
void Platform::create(const Object& claim, const Object& storage_class, Created done) {
  if (stuck_.contains({std::string(claim.ns()), std::string(storage_class.name())})) return;
  std::string driver = storage::provisioner_of(storage_class);
  boost::json::object source;
  if (present_.find({&schema::builtin_kind("storage.k8s.io", "csidrivers"), "", driver})) {
    source["csi"] = {{"driver", driver}, {"volumeHandle", claim.uid()}};
  } else {
    source["nfs"] = {{"server", "rehearsal.invalid"}, {"path", "/"}};
  }
  done(std::move(source));
}

void Platform::on_attachment(const Object& attachment) {
  auto ignore = [](const Result<Object>&) {};
  if (attachment.terminating())
    return attacher_.merge_patch(attachment.key(), R"({"metadata":{"finalizers":null}})", {},
                                 ignore);
  attacher_.merge_patch(attachment.key(), R"({"status":{"attached":true}})",
                        {.subresource = "status"}, ignore);
}

void Platform::remove(const Object&, std::function<void(Status)> done) {
  done({});
}

void Platform::on_object(const Object& object) {
  if (learn_provisioner(object)) volumes_.emplace(shared_, provisioners_);
  if (object.kind().builtin_resource() == "volumeattachments") return on_attachment(object);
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
