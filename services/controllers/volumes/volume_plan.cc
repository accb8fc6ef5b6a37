#include "services/controllers/volumes/volume_plan.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/provisioning.h"
#include "services/common/kinds/storage/storage.h"
#include "services/controllers/values.h"

namespace kubus::controllers::volumes {
namespace {

namespace json = boost::json;

class VolumePlanner {
 public:
  explicit VolumePlanner(const VolumeView& view)
      : v_(view), volume_(view.volume), phase_(storage::phase_of(view.volume)) {}

  VolumePlan plan() const {
    if (volume_.terminating()) return finish();
    if (!storage::has_finalizer(volume_, storage::kVolumeProtection))
      return only(
          patch(volume_, storage::patch_adding_finalizer(volume_, storage::kVolumeProtection)));
    std::string uid = storage::claim_uid_of(volume_);
    // A reservation without a uid waits for its claim.
    if (uid.empty()) return enter("Available");
    if (v_.claim && v_.claim.uid() == uid) return follow_claim();
    // The claim's own plan binds it.
    if (v_.claim && storage::restores(v_.claim, volume_)) return {};
    if (!v_.claim_is_gone) return ask();
    return phase_ == "Released" || phase_ == "Failed" ? reclaim() : enter("Released");
  }

 private:
  static VolumePlan only(Write write) {
    VolumePlan out;
    out.writes.push_back(std::move(write));
    return out;
  }

  static VolumePlan ask() {
    VolumePlan out;
    out.confirm = true;
    return out;
  }

  VolumePlan enter(const char* phase, const std::string& message = "") const {
    if (phase_ == phase) return {};
    json::object status{{"phase", phase}, {"lastPhaseTransitionTime", time_text(v_.now)}};
    status["message"] = message.empty() ? json::value() : json::value(message);
    return only(patch_status(volume_, std::move(status)));
  }

  // A terminating volume is protected while a claim is bound to it.
  VolumePlan finish() const {
    std::string uid = storage::claim_uid_of(volume_);
    bool has_claim = !uid.empty() && v_.claim && v_.claim.uid() == uid;
    if (has_claim && storage::volume_of(v_.claim) == volume_.name()) return {};
    if (!uid.empty() && !has_claim && !v_.claim_is_gone) return ask();
    if (storage::has_finalizer(volume_, storage::kVolumeProtection))
      return only(
          patch(volume_, storage::patch_removing_finalizer(volume_, storage::kVolumeProtection)));
    // Without its node nobody can delete the directory.
    if (!v_.node_exists && storage::has_finalizer(volume_, storage::kDirectoryFinalizer))
      return only(
          patch(volume_, storage::patch_removing_finalizer(volume_, storage::kDirectoryFinalizer)));
    return {};
  }

  VolumePlan follow_claim() const {
    std::string taken = storage::volume_of(v_.claim);
    if (taken == volume_.name()) return enter("Bound");
    // The claim's own plan completes the binding.
    if (taken.empty()) {
      VolumePlan out;
      out.retry = true;
      return out;
    }
    if (is_own() && policy() == "Delete") return remove();
    json::object body{{"spec", {{"claimRef", nullptr}}},
                      {"metadata", {{"annotations", {{storage::kBoundByController, nullptr}}}}}};
    return only(patch(volume_, std::move(body)));
  }

  VolumePlan reclaim() const {
    if (phase_ == "Failed") return {};
    if (policy() == "Recycle")
      return fail("VolumeFailedRecycle",
                  "recycling isn't supported: delete the data, then remove spec.claimRef");
    // The message would pass for a waiting time that has begun.
    if (policy() != "Delete" && is_own() && !status_message().empty())
      return only(patch_status(volume_, {{"message", nullptr}}));
    if (policy() != "Delete") return {};
    if (is_own()) return keep_or_remove();
    // Its provisioner deletes it.
    if (volume_.annotation(storage::kProvisionedBy)) return {};
    return fail("VolumeFailedDelete",
                "no provisioner deletes this volume: delete the data, then the PersistentVolume");
  }

  // The waiting time begins at the latest of the release, a restore, and the change of the policy
  // to Delete. Only a volume whose time has begun has a message.
  VolumePlan keep_or_remove() const {
    constexpr int64_t kClockJump = 60;
    if (!storage::is_kept(volume_) || !v_.node_exists || v_.keep_seconds == 0) return remove();
    // Either clock can be wrong about the age, so the later release counts, unless it is to come.
    int64_t released = v_.now - v_.released_for, stamped = storage::released_at(volume_);
    for (int64_t later : {stamped, v_.restored_at}) {
      if (later <= v_.now) released = std::max(released, later);
    }
    if (status_message().empty() && v_.now > stamped + kClockJump) released = v_.now;
    int64_t until = released + v_.keep_seconds;
    if (until <= v_.now) {
      constexpr int64_t kRecheckSeconds = 3600;
      VolumePlan later;
      later.kept_for = kRecheckSeconds;
      return v_.is_last_copy ? later : remove();
    }
    json::object status;
    // The next process has only the timestamp. One that is too early would cost the files.
    if (released > stamped + kClockJump) {
      stamped = released;
      status["lastPhaseTransitionTime"] = time_text(released);
    }
    std::string message =
        fmt::format("its files are kept until {}: {}", time_text(stamped + v_.keep_seconds),
                    volume_.annotation(moves::kOldFilesOf)
                        ? "they are the claim's files from before its move"
                        : "`kubus undo` of the claim's deletion attaches them again");
    if (status_message() != message) status["message"] = message;
    VolumePlan out = status.empty() ? VolumePlan() : only(patch_status(volume_, std::move(status)));
    out.kept_for = until - v_.now;
    return out;
  }

  std::string_view status_message() const {
    return text_of(volume_.as<core::v1::PersistentVolume>()->status()->message());
  }

  VolumePlan fail(const char* reason, const std::string& message) const {
    VolumePlan out = enter("Failed", message);
    out.report = Report{reason, message, true};
    return out;
  }

  VolumePlan remove() const {
    VolumePlan out;
    out.remove = true;
    if (v_.node_exists && storage::has_finalizer(volume_, storage::kDirectoryFinalizer) &&
        !volume_.annotation(storage::kEphemeralVolume))
      out.waiting_seconds = v_.keep_seconds;
    return out;
  }

  // A node or kubus-cloud deletes its data while it terminates.
  bool is_own() const {
    return volume_.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner ||
           storage::has_finalizer(volume_, storage::kCloudVolume);
  }
  std::string policy() const {
    const auto* spec = volume_.as<core::v1::PersistentVolume>()->spec();
    return spec ? string_of(spec->persistent_volume_reclaim_policy()) : "";
  }

  const VolumeView& v_;
  const Object& volume_;
  std::string phase_;
};

}  // namespace

VolumePlan plan_volume(const VolumeView& view) {
  return VolumePlanner(view).plan();
}

}  // namespace kubus::controllers::volumes
