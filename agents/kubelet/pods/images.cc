#include "agents/kubelet/pods/images.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <boost/json.hpp>

#include "agents/kubelet/pods/sources.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/image/containerd_errors.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr const char* kDockerHub = "docker.io";

// "https://host:port/path/v1/" → host:port/path
std::string plain_key(std::string_view key) {
  for (std::string_view scheme : {"https://", "http://"}) {
    if (key.starts_with(scheme)) key.remove_prefix(scheme.size());
  }
  while (key.ends_with('/')) key.remove_suffix(1);
  for (const char* end : {"/v1", "/v2"}) {
    if (key.size() > 3 && key.ends_with(end)) key.remove_suffix(3);
  }
  return std::string(key);
}

bool host_matches(const std::string& pattern, const std::string& host) {
  auto a = split_text(pattern, ':'), b = split_text(host, ':');
  if (a.size() != b.size() || (a.size() > 1 && a[1] != b[1])) return false;
  auto x = split_text(a[0], '.'), y = split_text(b[0], '.');
  if (x.size() != y.size()) return false;
  for (size_t i = 0; i < x.size(); ++i) {
    if (::fnmatch(std::string(x[i]).c_str(), std::string(y[i]).c_str(), 0) != 0) return false;
  }
  return true;
}

bool matches(const std::string& key, const ImageName& image) {
  auto slash = std::find(key.begin(), key.end(), '/');
  std::string host(key.begin(), slash), path(slash == key.end() ? slash : slash + 1, key.end());
  if (host == "index.docker.io" || host == "registry-1.docker.io") host = kDockerHub;
  if (!host_matches(host, image.registry)) return false;
  return path.empty() || image.repository == path || image.repository.rfind(path + "/", 0) == 0;
}

Credentials read_entry(const json::object& entry) {
  Credentials out;
  out.user = string_in(entry, "username");
  out.password = string_in(entry, "password");
  out.identity_token = string_in(entry, "identitytoken");
  out.registry_token = string_in(entry, "registrytoken");
  auto both = codec::from_base64(string_in(entry, "auth"));
  if (!out.user.empty() || !both) return out;
  std::string pair(both->begin(), both->end());
  size_t colon = pair.find(':');
  if (colon == std::string::npos) return out;
  out.user = pair.substr(0, colon);
  out.password = pair.substr(colon + 1);
  while (!out.password.empty() && out.password.back() == '\0') out.password.pop_back();
  return out;
}

// `whole`: the entries are below "auths".
json::object entries_in(const std::string& text, bool whole) {
  boost::system::error_code code;
  json::value v = json::parse(text, code);
  if (code || !v.is_object()) return {};
  if (!whole) return std::move(v.as_object());
  return object_in(v, "auths");
}

json::object entries_of(const Object& secret) {
  auto contents = contents_of(secret);
  bool whole = contents.count(".dockerconfigjson") > 0;
  auto at = contents.find(whole ? ".dockerconfigjson" : ".dockercfg");
  return at == contents.end() ? json::object() : entries_in(at->second, whole);
}

// The entries of each source, with the value for Credentials::secret.
using Logins = std::vector<std::pair<std::string, json::object>>;

std::vector<Credentials> matching_logins(const ImageName& image, const Logins& logins) {
  std::vector<std::pair<std::string, Credentials>> found;
  for (const auto& [secret, entries] : logins) {
    for (const auto& [key, entry] : entries) {
      std::string plain = plain_key(key);
      if (!entry.is_object() || !matches(plain, image)) continue;
      found.emplace_back(plain, read_entry(entry.as_object())).second.secret = secret;
    }
  }
  std::stable_sort(found.begin(), found.end(),
                   [](const auto& a, const auto& b) { return a.first.size() > b.first.size(); });
  std::vector<Credentials> out;
  for (auto& [key, credentials] : found) out.push_back(std::move(credentials));
  return out;
}

// Returns the names that the image has on the mirrors of its registry.
std::vector<ImageName> names_on_mirrors(const ImageName& image,
                                        const std::vector<std::string>& mirrors) {
  std::vector<ImageName> out;
  for (const std::string& registry : {image.registry, std::string("*")}) {
    for (const std::string& mirror : mirrors) {
      if (!mirror.starts_with(registry + "=")) continue;
      std::string place = plain_key(std::string_view(mirror).substr(registry.size() + 1));
      if (size_t api = place.find("/v2/"); api != std::string::npos) place.erase(api, 3);
      place += "/" + image.repository;
      size_t slash = place.find('/');
      out.push_back({place.substr(0, slash), place.substr(slash + 1), image.tag, image.digest});
    }
    if (!out.empty()) break;
  }
  return out;
}

}  // namespace

std::vector<Credentials> credentials_for(const ImageName& image,
                                         const std::vector<Object>& secrets) {
  Logins logins;
  for (const Object& secret : secrets)
    logins.emplace_back(fmt::format("{}/{}/{}", secret.ns(), secret.name(), secret.uid()),
                        entries_of(secret));
  return matching_logins(image, logins);
}

std::vector<Credentials> credentials_to_try(const ImageName& image,
                                            const std::vector<Object>& secrets,
                                            const std::string& node_file,
                                            const std::vector<std::string>& mirrors) {
  Logins of_node;
  of_node.emplace_back("", entries_in(node_file, true));
  std::vector<Credentials> out;
  auto add_for = [&](const std::string& registry, std::vector<Credentials> found) {
    for (Credentials& c : found) {
      c.server = "https://" + (registry == kDockerHub ? "registry-1.docker.io" : registry);
      if (!c.empty()) out.push_back(std::move(c));
    }
  };
  for (const ImageName& name : names_on_mirrors(image, mirrors)) {
    add_for(name.registry, credentials_for(name, secrets));
    add_for(name.registry, matching_logins(name, of_node));
  }
  std::vector<Credentials> of_pod = credentials_for(image, secrets);
  out.insert(out.end(), of_pod.begin(), of_pod.end());
  add_for(image.registry, matching_logins(image, of_node));
  if (of_pod.empty()) out.emplace_back();
  return out;
}

bool is_image_missing(const std::string& words) {
  return containerd_error::matches(containerd_error::without_names(words),
                                   containerd_error::kImageMissing);
}

std::string pull_failure(const std::string& image, const std::string& words, size_t tried,
                         const std::vector<std::string>& absent, bool has_secrets,
                         const std::vector<std::string>& mirrors) {
  std::string out = "image \"" + image + "\" can't be pulled: " + words;
  auto says = [plain = containerd_error::without_names(words)](std::span<const char* const> error) {
    return containerd_error::matches(plain, error);
  };
  if (says(containerd_error::kRegistryUntrusted)) {
    out += "; this node doesn't trust the registry's certificate: see `kubus up --registry-ca`";
  } else if (says(containerd_error::kRegistryUnreachable)) {
    out += "; this node can't reach the registry";
  } else if (says(containerd_error::kPullDenied)) {
    // Registries answer alike for a name that doesn't exist. `why` shows the end, so the remedy is
    // last.
    out += "; the name is wrong, or ";
    out += tried > 0 ? "the registry rejected the credentials of the pull secrets or of the node"
           : has_secrets ? "the registry requires credentials, and none of the Pod's pull secrets "
                           "names this registry or its mirror"
                         : "the registry requires credentials: add a Secret of type "
                           "kubernetes.io/dockerconfigjson to imagePullSecrets";
  } else if (is_image_missing(words)) {
    out += "; check its name and tag";
    // containerd 2 prefers any host's "not found" to the errors of the others.
    if (auto name = parse_image(image); name && !names_on_mirrors(*name, mirrors).empty()) {
      out += ", whether this node can reach both the registry and its mirror, and whether they ";
      out += tried > 0 ? "accept its credentials" : "need a Secret in imagePullSecrets";
    }
  }
  for (const std::string& name : absent) out += "; the pull secret \"" + name + "\" doesn't exist";
  return out;
}

}  // namespace kubus::kubelet
