// A PodSpec as a whole, its DNS settings and its annotations.
#include "services/store/kinds/pod_rules.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "services/store/kinds/unimplemented.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxNameservers = 3;
constexpr size_t kMaxSearches = 32;
constexpr size_t kMaxSearchBytes = 2048;
constexpr size_t kMaxHostname = 64;

// A DNS name in which '_' is allowed, too; a dot may end it.
std::string wrong_search(std::string_view name) {
  if (name == ".") return "";
  if (!name.empty() && name.back() == '.') name.remove_suffix(1);
  std::string plain(name);
  std::replace(plain.begin(), plain.end(), '_', 'x');
  return validation::check_dns1123_subdomain(plain);
}

void check_dns(const Checked& spec) {
  bool own = spec.text("dnsPolicy") == "None";
  if (own && !spec.has("dnsConfig")) return spec.required("dnsConfig", "dnsPolicy None needs it");
  const Checked config = spec.at("dnsConfig");
  size_t servers = config.size("nameservers");
  if (own && servers == 0)
    return config.required("nameservers", "dnsPolicy None needs at least one");
  if (servers > kMaxNameservers) config.invalid("nameservers", "must have up to 3 entries");
  config.each_text("nameservers", [&](std::string_view address, size_t i) {
    if (address.empty()) config.errors()->invalid(config.path("nameservers", i), "", "must be set");
  });
  size_t bytes = 0;
  config.each_text("searches", [&](std::string_view s, size_t) { bytes += s.size() + 1; });
  if (config.size("searches") > kMaxSearches || bytes > kMaxSearchBytes + 1)
    config.invalid("searches", "must have up to 32 entries and 2048 characters");
  config.match_each("searches", wrong_search);
  config.each("options", [](const Checked& option, size_t) {
    if (option.text("name").empty()) option.required("", "an option needs a name");
  });
}

void check_hostname(const Checked& spec) {
  if (!spec.has("hostnameOverride")) return;
  for (const char* key : {"setHostnameAsFQDN", "hostNetwork"}) {
    if (spec.flag(key))
      spec.forbidden("hostnameOverride", "cannot be combined with " + std::string(key));
  }
  if (spec.text("hostnameOverride").size() > kMaxHostname)
    spec.errors()->too_long(spec.path("hostnameOverride"), kMaxHostname);
  spec.match("hostnameOverride", validation::check_dns1123_subdomain);
}

void check_resource_claims(const Checked& spec, PodParts* parts) {
  spec.each("resourceClaims", [&](const Checked& claim, size_t) {
    std::string_view name = claim.text("name");
    if (!name.empty() && !parts->claims.insert(name).second) claim.duplicate("name");
    if (!name.empty()) claim.match("name", validation::check_dns1123_label);
    if (claim.has("resourceClaimName") == claim.has("resourceClaimTemplateName"))
      claim.invalid("", "needs either resourceClaimName or resourceClaimTemplateName");
    for (const char* key : {"resourceClaimName", "resourceClaimTemplateName"}) {
      if (claim.has(key)) claim.match(key, validation::check_dns1123_subdomain);
    }
  });
}

// A token belongs to a ServiceAccount, so a Pod without one has no use for it.
void check_token_account(const Checked& spec) {
  if (!spec.text("serviceAccountName").empty()) return;
  spec.each("volumes", [](const Checked& volume, size_t) {
    const Checked projected = volume.at("projected");
    projected.each("sources", [](const Checked& source, size_t) {
      if (source.has("serviceAccountToken"))
        source.forbidden("serviceAccountToken", "needs serviceAccountName");
    });
  });
}

void check_pod_only(const Checked& spec) {
  check_token_account(spec);
  for (const char* list : {"containers", "initContainers"}) {
    spec.each(list, [](const Checked& container, size_t) {
      std::string_view image = container.text("image");
      bool padded = !image.empty() && (std::isspace(static_cast<unsigned char>(image.front())) ||
                                       std::isspace(static_cast<unsigned char>(image.back())));
      if (padded) container.invalid("image", "must not begin or end with white space");
    });
  }
}

bool has_container(const Checked& spec, std::string_view name) {
  bool found = false;
  each_container(spec, [&](const Checked& container, std::string_view) {
    found = found || container.text("name") == name;
  });
  return found;
}

std::string wrong_annotation(const Checked& spec, std::string_view key, std::string_view value) {
  if (key == "controller.kubernetes.io/pod-deletion-cost")
    return parse_integer<int32_t>(value) ? "" : "must be a 32-bit integer";
  if (key == "kubernetes.io/config.mirror" && spec.text("nodeName").empty())
    return "needs spec.nodeName";
  if (!key.starts_with(kAppArmorPrefix)) return "";
  if (!has_container(spec, key.substr(kAppArmorPrefix.size())))
    return "names no container of the Pod";
  bool known = value.empty() || value == "runtime/default" || value == "unconfined" ||
               value.starts_with("localhost/");
  return known ? "" : "must be runtime/default, unconfined or localhost/PROFILE";
}

}  // namespace

void check_pod_annotations(const json::object& meta, const Checked& spec, std::string_view path) {
  for (const auto& [key, v] : object_in(meta, "annotations")) {
    std::string wrong = wrong_annotation(spec, key, text_of(v));
    if (!wrong.empty()) spec.errors()->invalid(keyed(path, key), v, wrong);
  }
}

void check_pod_spec(const json::object& value, std::string_view path, std::string_view pod,
                    validation::FieldErrors* errors) {
  const Checked spec(value, path, errors);
  PodParts parts;
  check_volumes(spec, pod, &parts);
  check_resource_claims(spec, &parts);
  check_containers(spec, parts);
  check_host_ports(spec, !pod.empty());
  check_pod_resources(spec);
  check_dns(spec);
  check_hostname(spec);
  check_scheduling(spec);
  check_pod_security(spec);
  check_os(spec);
  refuse_unimplemented(spec);
  spec.each("hostAliases", [](const Checked& alias, size_t) {
    alias.match_each("hostnames", validation::check_dns1123_subdomain);
  });
  if (!pod.empty()) check_pod_only(spec);
}

}  // namespace kubus::store::kinds
