// ClusterTrustBundle: its name shows its signer, so a Pod that mounts it by name relies on the
// signer's permissions too.
#include "services/common/host/pki/pod_keys.h"
#include "services/store/kinds/certificates.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

class ClusterTrustBundle final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }
  bool requires_revision() const override { return true; }
  std::string check_name(std::string_view name) const override { return check_bundle_name(name); }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    constexpr size_t kMaxBundleBytes = 1 << 20;
    const Checked whole(object, "", errors);
    const Checked spec = whole.at("spec");
    if (before == nullptr) {
      check_prefix(whole.at("metadata"), spec);
    } else {
      const json::object& old = object_in(*before, "spec");
      if (!same(old, spec.value(), "signerName")) spec.invalid("signerName", "field is immutable");
      if (same(old, spec.value(), "trustBundle")) return;
    }
    if (spec.text("trustBundle").size() > kMaxBundleBytes)
      return errors->too_long(spec.path("trustBundle"), kMaxBundleBytes);
    // The value isn't shown, because it may have a private key by mistake.
    if (Status s = pki::check_certificates(spec.text("trustBundle"), true); !s)
      errors->invalid(spec.path("trustBundle"), "…", s.error().message);
  }

 private:
  static void check_prefix(const Checked& meta, const Checked& spec) {
    const std::string_view name = meta.text("name"), given = name.substr(0, name.rfind(':') + 1);
    std::string prefix(spec.text("signerName"));
    if (prefix.empty()) {
      if (!given.empty()) meta.invalid("name", "can have a colon only with spec.signerName");
      return;
    }
    spec.match("signerName", check_signer);
    std::ranges::replace(prefix, '/', ':');
    if (given != prefix + ":") meta.invalid("name", "must have the form " + prefix + ":NAME");
  }
};

}  // namespace

std::string check_bundle_name(std::string_view name) {
  return validation::check_dns1123_subdomain(name.substr(name.rfind(':') + 1));
}

KUBUS_KIND("certificates.k8s.io", ClusterTrustBundle, ClusterTrustBundle);

}  // namespace kubus::store::kinds
