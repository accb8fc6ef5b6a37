// Volumes that are put together: projected sources, files about the Pod, claims made for it.
#include <array>

#include "services/common/host/pki/pod_keys.h"
#include "services/store/kinds/certificates.h"
#include "services/store/kinds/claim_rules.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

void check_downward_file(const Checked& file) {
  check_file_path(file, "path");
  bool field = file.has("fieldRef"), resource = file.has("resourceFieldRef");
  if (!field && !resource) file.required("", "fieldRef or resourceFieldRef is needed");
  if (field && resource) file.invalid("", "must not have both fieldRef and resourceFieldRef");
  if (field) check_field_ref(file.at("fieldRef"), true);
  if (!field && resource) check_resource_ref(file.at("resourceFieldRef"), true);
}

// Reports a file that two sources write.
class ProjectedFiles {
 public:
  explicit ProjectedFiles(const Checked& projected) : projected_(projected) {}

  void add(std::string_view path) {
    if (path.empty() || paths_.insert(path).second) return;
    projected_.errors()->invalid(projected_.path(), json::value(path),
                                 "two sources write this file");
  }
  void add_items(const Checked& source) {
    source.each("items", [&](const Checked& item, size_t) {
      check_file_path(item, "path");
      add(item.text("path"));
    });
  }

 private:
  const Checked& projected_;
  std::set<std::string_view> paths_;
};

void check_named_source(const Checked& source, ProjectedFiles* files) {
  if (source.text("name").empty()) source.required("name");
  files->add_items(source);
}

void check_trust_bundle(const Checked& bundle) {
  bool name = bundle.has("name"), signer = bundle.has("signerName");
  if (name && signer) {
    bundle.invalid("", "must not have both name and signerName");
  } else if (!name && !signer) {
    bundle.required("", "name or signerName is needed");
  } else if (name) {
    if (bundle.text("name").empty()) bundle.required("name");
    bundle.match("name", check_bundle_name);
    if (bundle.has("labelSelector")) bundle.invalid("labelSelector", "cannot be set with a name");
  } else {
    if (bundle.text("signerName").empty()) bundle.required("signerName");
    bundle.match("signerName", check_signer);
    check_label_selector(bundle.at("labelSelector"));
  }
  check_file_path(bundle, "path");
}

void check_certificate(const Checked& certificate, ProjectedFiles* files) {
  if (!certificate.text("keyType").empty()) certificate.one_of("keyType", pki::pod_key_types());
  check_certificate_order(certificate, "userAnnotations");
  bool any = false;
  for (const char* key : {"credentialBundlePath", "keyPath", "certificateChainPath"}) {
    any = any || !certificate.text(key).empty();
    check_file_path(certificate, key);
    files->add(certificate.text(key));
  }
  if (!any)
    certificate.required("", "credentialBundlePath, keyPath or certificateChainPath is needed");
}

void check_projected_source(const Checked& source, const Checked& projected,
                            ProjectedFiles* files) {
  for (const char* key : {"secret", "configMap"}) {
    if (source.has(key)) {
      const Checked named = source.at(key);
      check_named_source(named, files);
    }
  }
  const Checked downward = source.at("downwardAPI");
  downward.each("items", [&](const Checked& file, size_t) {
    check_downward_file(file);
    files->add(file.text("path"));
  });
  // Clients expect the path of the volume.
  std::string_view token = text_in(object_in(source.value(), "serviceAccountToken"), "path");
  if (token.starts_with("/") || token.starts_with("..") || leaves_folder(token)) {
    projected.errors()->invalid(projected.path("path"), json::value(token),
                                "must be a relative path without '..'");
  }
  if (source.has("clusterTrustBundle")) {
    const Checked bundle = source.at("clusterTrustBundle");
    check_trust_bundle(bundle);
    files->add(bundle.text("path"));
  }
  if (source.has("podCertificate")) {
    const Checked certificate = source.at("podCertificate");
    check_certificate(certificate, files);
  }
}

}  // namespace

void check_projected(const Checked& projected) {
  ProjectedFiles files(projected);
  projected.each("sources", [&](const Checked& source, size_t) {
    size_t kinds = 0;
    for (const auto& [key, v] : source.value()) kinds += v.is_null() ? 0 : 1;
    check_projected_source(source, projected, &files);
    if (kinds > 1) source.forbidden("", "a source is of one kind only");
  });
}

void check_downward_files(const Checked& source) {
  source.each("items", [](const Checked& file, size_t) { check_downward_file(file); });
}

void check_claim_template(const Checked& ephemeral) {
  if (!ephemeral.has("volumeClaimTemplate")) return ephemeral.required("volumeClaimTemplate");
  const Checked claim = ephemeral.at("volumeClaimTemplate");
  const Checked meta = claim.at("metadata");
  check_label_map(meta, "labels");
  for (const auto& [key, v] : meta.value()) {
    if (key != "labels" && key != "annotations" && !v.is_null())
      meta.forbidden(key, "a template has labels and annotations only");
  }
  check_claim_spec(claim.at("spec"));
}

}  // namespace kubus::store::kinds
