#include "services/cloud/volumes/volumes.h"

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/cloud/shared/retry.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::cloud {
namespace {

namespace json = boost::json;

constexpr const char* kProvisioningFailed = "ProvisioningFailed";

json::object volume_with(const json::object& fields, const Object& claim,
                         const Object& storage_class) {
  json::object out = storage::volume_for(claim, storage_class, storage::kCloudVolume);
  out["metadata"].as_object()["labels"] = json::object{{storage::kCloudVolume, "true"}};
  json::object& spec = out["spec"].as_object();
  for (const auto& [name, value] : fields) spec[name] = value;
  auto options = strings_of(storage_class.as<storage::v1::StorageClass>()->mount_options());
  if (!options.empty()) spec["mountOptions"] = json::array(options.begin(), options.end());
  return out;
}

// The volume controller ends the protection once no claim is bound to it.
bool is_discarded(const Object& volume) {
  return volume.terminating() && storage::has_finalizer(volume, storage::kCloudVolume) &&
         !storage::has_finalizer(volume, storage::kVolumeProtection);
}

bool deletes_data(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return spec && text_of(spec->persistent_volume_reclaim_policy()) == "Delete";
}

}  // namespace

Volumes::Volumes(Shared& shared, Provisioners provisioners)
    : shared_(shared),
      provisioners_(std::move(provisioners)),
      recorder_(shared.ports, shared.client, {.component = "volume-provisioner"}),
      claims_(shared.ports, shared.client,
              {.kind = &schema::builtin_kind("", "persistentvolumeclaims")}),
      volumes_(shared.ports, shared.client,
               {.kind = &schema::builtin_kind("", "persistentvolumes")}),
      classes_(shared.ports, shared.client,
               {.kind = &schema::builtin_kind("storage.k8s.io", "storageclasses")}),
      reconciler_(shared.ports, shared.client, {.name = "volumes"},
                  {&claims_, &volumes_, &classes_}, [this](kit::Pass& pass) { reconcile(pass); }) {
  claims_.on_change([this](const kit::Informer::Change& c) {
    on_claim(c.now ? c.now : c.before, revision_of(c));
  });
  volumes_.on_change([this](const kit::Informer::Change& c) {
    const Object& any = c.now ? c.now : c.before;
    reconciler_.add(std::string(any.name()), revision_of(c));
    if (c.now) return;
    if (Object claim = find(claims_, storage::claim_key_of(any))) on_claim(claim, revision_of(c));
  });
  classes_.on_change([this](const kit::Informer::Change& c) {
    for (auto& [name, work] : work_) work.retry_at = {};
    for (const auto& [key, claim] : claims_.all()) on_claim(claim, revision_of(c));
  });
  for (kit::Informer* informer : {&claims_, &volumes_, &classes_}) informer->start();
}

void Volumes::on_claim(const Object& claim, Revision revision) {
  if (!provisioner(claim.annotation(storage::kClaimProvisioner))) return;
  std::string name = storage::new_volume_name(claim);
  work_[name].claim = claim;
  reconciler_.add(name, revision);
}

Provisioner* Volumes::provisioner(std::optional<std::string_view> name) const {
  auto found = provisioners_.find(name.value_or(""));
  return found == provisioners_.end() ? nullptr : found->second;
}

bool Volumes::waits(const Object& claim) const {
  Object now = claim ? claims_.find(claim.ns(), claim.name()) : Object();
  return now && now.uid() == claim.uid() && !now.terminating() && storage::volume_of(now).empty();
}

void Volumes::reconcile(kit::Pass& pass) {
  Work& work = work_[pass.key()];
  if (work.busy) return;
  if (Object volume = volumes_.find("", pass.key())) {
    work.may_exist = false;
    if (is_discarded(volume)) return remove(pass, volume, work);
  } else if (work.may_exist) {
    // Also if the claim is gone: data is deleted only through its PersistentVolume.
    return create(pass, work);
  } else if (waits(work.claim)) {
    work.storage_class = classes_.find("", storage::class_of_claim(work.claim).value_or(""));
    if (work.storage_class && provisioner(storage::provisioner_of(work.storage_class)))
      return create(pass, work);
  }
  work_.erase(pass.key());
}

void Volumes::create(kit::Pass& pass, Work& work) {
  if (work.created) return store_volume(pass, work);
  if (!is_due(pass, work)) return;
  std::string name = storage::provisioner_of(work.storage_class);
  if (std::string why = storage::refusal_of(work.claim, name); !why.empty())
    return recorder_.warning(work.claim, kProvisioningFailed, why);
  work.busy = true;
  work.removed = false;
  auto done = [this, &work, key = pass.key()](Result<json::object> fields) {
    work.busy = false;
    work.may_exist = fields || fields.error().retry_after_seconds ||
                     fields.error().code == Code::kTimeout ||
                     (work.may_exist && fields.error().code == Code::kUnavailable);
    if (fields) {
      work.created = *std::move(fields);
    } else {
      fail(work, work.claim, kProvisioningFailed, fields.error());
    }
    reconciler_.add(key);
  };
  provisioner(name)->create(work.claim, work.storage_class, done);
}

void Volumes::store_volume(kit::Pass& pass, Work& work) {
  json::object volume = volume_with(*work.created, work.claim, work.storage_class);
  work.created.reset();
  auto request = kit::create_request(*volumes_.options().kind, "", volume, {});
  if (!request) {
    fail(work, work.claim, kProvisioningFailed, request.error());
    return reconciler_.add(pass.key());
  }
  pass.send(*std::move(request),
            [this, &work, key = pass.key()](const Result<kit::Answer>& answer) {
              Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
              if (!s) return fail(work, work.claim, kProvisioningFailed, s.error());
              recorder_.normal(work.claim, "ProvisioningSucceeded", "created the volume " + key);
            });
}

void Volumes::remove(kit::Pass& pass, const Object& volume, Work& work) {
  if (work.removed || !deletes_data(volume)) {
    return pass.merge_patch(
        volume.key(),
        json::serialize(storage::patch_removing_finalizer(volume, storage::kCloudVolume)), "",
        volume.uid(), volume.revision());
  }
  if (!is_due(pass, work)) return;
  work.busy = true;
  auto done = [this, &work, volume](const Status& s) {
    work.busy = false;
    work.removed = s.ok();
    if (!s) fail(work, volume, "VolumeFailedDelete", s.error());
    reconciler_.add(std::string(volume.name()));
  };
  if (Provisioner* p = provisioner(volume.annotation(storage::kProvisionedBy)))
    return p->remove(volume, done);
  done(Error(Code::kUnavailable,
             "the cluster no longer has the volume's provider; see --cloud-provider"));
}

bool Volumes::is_due(kit::Pass& pass, const Work& work) const {
  bus::Duration left = work.retry_at - shared_.ports.clock.now();
  if (left > bus::Duration()) pass.again_after(left);
  return left <= bus::Duration();
}

void Volumes::fail(Work& work, const Object& about, const char* reason, const Error& error) {
  if (!error.retry_after_seconds) recorder_.warning(about, reason, error.message);
  work.retry_at = shared_.ports.clock.now() + retry_delay(error, &work.failures);
}

}  // namespace kubus::cloud
