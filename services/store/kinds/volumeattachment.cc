// VolumeAttachment: what to attach where. Only its status changes.
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/persistentvolume.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxAttachmentBytes = 256 * 1024;
constexpr size_t kMaxErrorMessage = 1024;

void check_attached_volume(const Checked& source) {
  bool named = source.has("persistentVolumeName"), inline_spec = source.has("inlineVolumeSpec");
  if (named && inline_spec)
    source.forbidden("", "must not have both persistentVolumeName and inlineVolumeSpec");
  if (!named && !inline_spec)
    source.required("", "persistentVolumeName or inlineVolumeSpec is needed");
  if (named) {
    if (source.text("persistentVolumeName").empty()) source.required("persistentVolumeName");
    source.match("persistentVolumeName", validation::check_dns1123_subdomain);
  } else if (inline_spec) {
    check_inline_volume_spec(source.at("inlineVolumeSpec"));
  }
}

void check_volume_error(const Checked& error) {
  if (error.text("message").size() > kMaxErrorMessage)
    error.errors()->too_long(error.path("message"), kMaxErrorMessage);
  if (error.number("errorCode") < 0) error.invalid("errorCode", "must be at least 0");
}

class VolumeAttachment final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_driver_name(spec, "attacher");
    check_attached_volume(spec.at("source"));
    spec.match("nodeName", validation::check_dns1123_subdomain);
    if (before != nullptr && !same(*before, object, "spec"))
      errors->invalid("spec", spec.value(), "field is immutable");
  }

  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    const Checked status(object_in(after, "status"), "status", errors);
    size_t bytes = 0;
    for (const auto& [key, v] : object_in(status.value(), "attachmentMetadata"))
      bytes += key.size() + text_of(v).size();
    if (bytes > kMaxAttachmentBytes)
      errors->too_long(status.path("attachmentMetadata"), kMaxAttachmentBytes);
    for (const char* key : {"attachError", "detachError"}) check_volume_error(status.at(key));
  }
};

}  // namespace

KUBUS_KIND("storage.k8s.io", VolumeAttachment, VolumeAttachment);

}  // namespace kubus::store::kinds
