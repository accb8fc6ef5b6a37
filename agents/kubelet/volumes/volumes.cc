#include "agents/kubelet/volumes/volumes.h"

#include <sys/mount.h>
#include <sys/stat.h>

#include <fmt/format.h>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include "agents/kubelet/devices/huge_pages.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/volumes/files.h"
#include "agents/kubelet/volumes/host_path.h"
#include "agents/kubelet/volumes/ownership.h"
#include "agents/kubelet/volumes/views.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
using core::v1::Volume;

constexpr int kFileMode = 0644, kSecretMode = 0600;
constexpr int64_t kHour = 3600;

Error no_support(std::string_view what) {
  return Error(Code::kInvalid, std::string(what).append(" isn't supported"));
}

std::optional<int64_t> fs_group_of(const Object& pod) {
  auto group = volume_group_of(pod);
  return group ? std::optional(group->id) : std::nullopt;
}

// The user that all containers run as, if they set the same one.
std::optional<int64_t> only_user(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  std::optional<int64_t> usual, out;
  if (spec->security_context() && spec->security_context()->run_as_user())
    usual = *spec->security_context()->run_as_user();
  for (const auto* list : {spec->init_containers(), spec->containers()}) {
    if (!list) continue;
    for (const auto* c : *list) {
      std::optional<int64_t> own = usual;
      if (c->security_context() && c->security_context()->run_as_user())
        own = *c->security_context()->run_as_user();
      if (!own || (out && *out != *own)) return std::nullopt;
      out = own;
    }
  }
  return out;
}

// Collects the files of one volume.
class Files {
 public:
  Files(const Object& pod, const PodFacts& facts, const Lookup& lookup, const TokenLookup& tokens,
        const PemSources& pem, const std::string& dir, int mode)
      : pod_(pod),
        facts_(facts),
        lookup_(lookup),
        tokens_(tokens),
        pem_(pem),
        dir_(dir),
        mode_(mode) {}

  template <class Items>
  Status add(const RefKey& key, const Items* items, bool optional) {
    auto contents = look_up(lookup_, key, optional);
    if (!contents) return contents.error();
    if (!items || items->size() == 0) {
      for (auto& [name, value] : *contents)
        files_[name] = {std::move(value), mode_, user_.value_or(0)};
      return {};
    }
    for (const auto* item : *items) {
      auto at = contents->find(string_of(item->key()));
      if (at != contents->end()) {
        files_[string_of(item->path())] = file_of(*item, at->second);
      } else if (!optional) {
        return Error(Code::kNotFound,
                     described(key) + " " + phrase::kHasNoKey + string_of(item->key()) + "\"");
      }
    }
    return {};
  }

  template <class Items>
  Status add_fields(const Items* items) {
    if (!items) return {};
    for (const auto* item : *items) {
      Result<std::string> value = no_support("a projected file without a source");
      if (item->field_ref()) value = field_text(pod_, facts_, *item->field_ref());
      if (item->resource_field_ref())
        value = resource_text(pod_, facts_, nullptr, *item->resource_field_ref());
      if (!value) return value.error();
      files_[string_of(item->path())] = file_of(*item, *std::move(value));
    }
    return {};
  }

  Status add_sources(const Volume& volume) {
    SourceKey key{string_of(volume.name()), 0};
    for (const auto* s : Elements(volume.projected()->sources())) {
      Status status;
      if (const auto* c = s->config_map())
        status =
            add({"configmaps", string_of(c->name())}, c->items(), c->optional().value_or(false));
      if (const auto* c = s->secret())
        status = add({"secrets", string_of(c->name())}, c->items(), c->optional().value_or(false));
      if (const auto* d = s->downward_api()) status = add_fields(d->items());
      if (const auto* t = s->service_account_token()) status = add_token(*t);
      if (auto pem = pem_.find(key); pem != pem_.end()) add_pem(*s, pem->second);
      if (!status) return status;
      ++key.second;
    }
    return {};
  }

  Status add_volume(const Volume& v) {
    if (v.config_map()) user_ = v.config_map()->default_user();
    if (v.secret()) user_ = v.secret()->default_user();
    if (v.downward_api()) user_ = v.downward_api()->default_user();
    if (v.projected()) user_ = v.projected()->default_user();
    if (const auto* c = v.config_map())
      return add({"configmaps", string_of(c->name())}, c->items(), c->optional().value_or(false));
    if (const auto* c = v.secret())
      return add({"secrets", string_of(c->secret_name())}, c->items(),
                 c->optional().value_or(false));
    if (v.downward_api()) return add_fields(v.downward_api()->items());
    return v.projected() ? add_sources(v) : Status();
  }

  const VolumeFiles& files() const { return files_; }

 private:
  VolumeFile file_of(const auto& item, std::string content) const {
    return {std::move(content), item.mode().value_or(mode_),
            item.user().value_or(user_.value_or(0))};
  }

  // Others can't read the file if its user or group is known.
  void add_private(const std::string& path, std::string content, std::optional<int64_t> user) {
    if (path.empty()) return;
    if (!user) user = user_;
    if (!user) user = only_user(pod_);
    const int mode = user || fs_group_of(pod_) ? kSecretMode : mode_;
    files_[path] = {std::move(content), mode, user.value_or(0)};
  }

  void add_pem(const core::v1::VolumeProjection& source, const std::string& pem) {
    if (const auto* bundle = source.cluster_trust_bundle())
      return add_private(string_of(bundle->path()), pem, bundle->user());
    const auto& order = *source.pod_certificate();
    const std::string key = pki::first_block_of(pem);
    add_private(string_of(order.credential_bundle_path()), pem, order.user());
    add_private(string_of(order.key_path()), key, order.user());
    add_private(string_of(order.certificate_chain_path()), pem.substr(key.size()), order.user());
  }

  // The token in the volume is used until a new one arrives.
  Status add_token(const core::v1::ServiceAccountTokenProjection& source) {
    std::string path = string_of(source.path());
    Result<std::string> token =
        tokens_
            ? tokens_({string_of(source.audience()), source.expiration_seconds().value_or(kHour)})
            : no_support("a token");
    std::string content = token ? *token : "";
    if (!token) {
      std::ifstream old(dir_ + "/" + path, std::ios::binary);
      content.assign(std::istreambuf_iterator<char>(old), {});
      if (content.empty()) return token.error();
    }
    add_private(path, std::move(content), source.user());
    return {};
  }

  const Object& pod_;
  const PodFacts& facts_;
  const Lookup& lookup_;
  const TokenLookup& tokens_;
  const PemSources& pem_;
  const std::string& dir_;
  int mode_;
  std::optional<int64_t> user_;  // the volume's defaultUser
  VolumeFiles files_;
};

bool shows_texts(const Volume& v) {
  return v.config_map() || v.secret() || v.downward_api() || v.projected();
}

bool has_secrets(const Volume& v) {
  const auto* sources = v.projected() ? v.projected()->sources() : nullptr;
  return v.secret() || (sources && std::any_of(sources->begin(), sources->end(), [](const auto* s) {
                          return s->secret() || s->service_account_token() || s->pod_certificate();
                        }));
}

std::string usual_directory(const std::string& dir, const Volume& v) {
  const char* kind = v.empty_dir()      ? "empty-dir"
                     : v.config_map()   ? "configmap"
                     : v.secret()       ? "secret"
                     : v.downward_api() ? "downward-api"
                     : v.projected()    ? "projected"
                                        : "image";
  return dir + "/kubernetes.io~" + kind + "/" + string_of(v.name());
}

class Preparation {
 public:
  Preparation(const Object& pod, const std::string& dir, const PodFacts& facts,
              const Lookup& lookup, const TokenLookup& tokens, const PemSources& pem,
              bool secrets_in_memory)
      : pod_(pod),
        dir_(dir),
        facts_(facts),
        lookup_(lookup),
        tokens_(tokens),
        pem_(pem),
        secrets_in_memory_(secrets_in_memory) {}

  Result<std::string> path_of(const Volume& v, const std::string& state_dir) {
    if (const auto* host = v.host_path()) return on_node(string_of(host->path()), state_dir);
    std::string path = volume_directory(dir_, v);
    if (v.image()) return path;
    Status s = no_support("this kind of volume");
    if (v.empty_dir()) s = make_empty(*v.empty_dir(), path);
    if (shows_texts(v)) s = fill(v, path);
    return s ? Result<std::string>(path) : Result<std::string>(s.error());
  }

 private:
  Status make_empty(const core::v1::EmptyDirVolumeSource& source, const std::string& path) {
    std::string medium = string_of(source.medium());
    auto page = page_size_of(medium);
    if (!page) return page.error();
    std::error_code code;
    bool fresh = !fs::exists(path, code);
    if (fresh) {
      if (Status s = create_directory(path, 0777); !s) return s;
    }
    if (medium == "Memory") {
      auto size = Quantity::parse(string_of(source.size_limit()));
      if (Status s = mount_memory(path, size ? size->units() : 0); !s) return s;
    }
    if (!page->empty()) {
      if (Status s = mount_huge_pages(path, *page); !s) return s;
    }
    auto group = volume_group_of(pod_);
    if (group) group->applied = !fresh;
    return group ? apply_group(path, *group) : Status();
  }

  // Returns the size of the huge pages that hold the volume; "" : none do. The medium "HugePages"
  // means the only size that the Pod requests.
  Result<std::string> page_size_of(const std::string& medium) const {
    constexpr std::string_view kMedium = "HugePages";
    if (medium.empty() || medium == "Memory") return std::string();
    if (medium.rfind(kMedium, 0) != 0) return no_support("the medium " + medium);
    if (medium.size() > kMedium.size() + 1) return medium.substr(kMedium.size() + 1);
    std::set<std::string> sizes;
    for (const auto* c : *pod_.as<core::v1::Pod>()->spec()->containers()) {
      const auto* limits = c->resources() ? c->resources()->limits() : nullptr;
      for (size_t i = 0; limits && i < limits->size(); ++i) {
        std::string name = string_of(limits->Get(i)->key());
        if (name.rfind(kHugePages, 0) == 0)
          sizes.insert(name.substr(std::string_view(kHugePages).size()));
      }
    }
    if (sizes.size() == 1) return *sizes.begin();
    return Error(Code::kInvalid,
                 "the medium HugePages needs containers that request huge pages of one size");
  }

  Status fill(const Volume& v, const std::string& path) {
    Files files(pod_, facts_, lookup_, tokens_, pem_, path, mode_of(v));
    Status s = files.add_volume(v);
    if (s && secrets_in_memory_ && has_secrets(v)) s = create_in_memory(path);
    return s ? write_files(path, files.files(), fs_group_of(pod_)) : s;
  }

  static int mode_of(const Volume& v) {
    flatbuffers::Optional<int32_t> mode = flatbuffers::nullopt;
    if (v.config_map()) mode = v.config_map()->default_mode();
    if (v.secret()) mode = v.secret()->default_mode();
    if (v.downward_api()) mode = v.downward_api()->default_mode();
    if (v.projected()) mode = v.projected()->default_mode();
    return mode.value_or(kFileMode);
  }

  const Object& pod_;
  const std::string& dir_;
  const PodFacts& facts_;
  const Lookup& lookup_;
  const TokenLookup& tokens_;
  const PemSources& pem_;
  bool secrets_in_memory_;
};

const flatbuffers::Vector<flatbuffers::Offset<Volume>>* volumes_of(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec ? spec->volumes() : nullptr;
}

// Returns the path inside a volume, after creating it as a directory or `file` if it is missing;
// symbolic links in it must not lead out.
Result<std::string> below(const std::string& volume, const std::string& sub, bool file = false) {
  if (sub.empty() || volume.empty()) return volume;
  if (!stays_inside(sub))
    return Error(Code::kInvalid, "the subPath \"" + sub + "\" leads out of its volume");
  std::error_code code;
  fs::path root = fs::canonical(volume, code), full = fs::weakly_canonical(root / sub, code);
  fs::path inside = full.lexically_relative(root);
  if (code || inside.empty() || *inside.begin() == "..")
    return Error(Code::kInvalid, "the subPath \"" + sub + "\" leads out of its volume");
  if (!fs::exists(full, code)) {
    if (Status s = create_inside(root, inside, file); !s) return s.error();
  }
  return full.string();
}

// Whether a subPath of a volume with generated content is taken from the current version. So is the
// directory for a missing key, which may be added later, and one that has a mount point outside the
// version: the links in that lead out of it.
bool belongs_to_version(const fs::path& volume, const std::string& sub) {
  std::error_code code;
  if (!stays_inside(sub) || fs::equivalent(volume, volume / sub, code)) return false;
  return !fs::exists(volume / sub, code) || fs::exists(volume / "..data" / sub, code);
}

Result<std::string> sub_path_of(const core::v1::VolumeMount& mount, const Environment& env) {
  std::string expression = string_of(mount.sub_path_expr());
  if (expression.empty()) return string_of(mount.sub_path());
  std::string path = expand_all({expression}, env)[0];
  if (path.find("$(") == std::string::npos && !path.empty()) return path;
  return Error(Code::kInvalid, "the subPathExpr \"" + expression +
                                   "\" refers to a variable that the container doesn't have");
}

bool is_read_only(const Volume& v) {
  const auto* claim = v.persistent_volume_claim();
  return shows_texts(v) || v.image() || (claim && claim->read_only().value_or(false)) ||
         (v.csi() && v.csi()->read_only().value_or(false));
}

// Returns the absolute path, ending in a slash. In most images /var/run is a link to /run.
std::string place_of(const Mount& mount) {
  std::string path = (fs::path("/") / mount.container_path / "").lexically_normal().string();
  return path.starts_with("/var/run/") ? path.substr(std::string_view("/var").size()) : path;
}

bool has_had_containers(const Object& pod) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  if (!status) return false;
  for (const auto* list : {status->init_container_statuses(), status->container_statuses()}) {
    for (const auto* c : Elements(list)) {
      if (c->container_id() || (c->last_state() && c->last_state()->terminated())) return true;
    }
  }
  return false;
}

Mount::Propagation propagation_of(const std::string& name) {
  if (name == "Bidirectional") return Mount::Propagation::kBidirectional;
  return name == "HostToContainer" ? Mount::Propagation::kHostToContainer
                                   : Mount::Propagation::kPrivate;
}

}  // namespace

bool is_persistent(const Volume& v) {
  return v.persistent_volume_claim() || v.ephemeral() || v.nfs() || v.csi();
}

const Volume* volume_named(const Object& pod, std::string_view name) {
  if (!volumes_of(pod)) return nullptr;
  for (const Volume* v : *volumes_of(pod)) {
    if (text_of(v->name()) == name) return v;
  }
  return nullptr;
}

Status check_volume_mode(const Object& pod, const std::string& name, bool block) {
  auto names_it = [&](const auto* list) {
    return list && std::any_of(list->begin(), list->end(),
                               [&](const auto* use) { return text_of(use->name()) == name; });
  };
  for (const auto* c : containers_of(pod)) {
    if (block && names_it(c->volume_mounts()))
      return Error(Code::kInvalid,
                   "its volumeMode is Block: list it in volumeDevices, not in volumeMounts");
    if (!block && names_it(c->volume_devices()))
      return Error(Code::kInvalid, "it is in volumeDevices, but its volumeMode isn't Block");
  }
  return {};
}

std::optional<VolumeGroup> volume_group_of(const Object& pod) {
  const auto* s = pod.as<core::v1::Pod>()->spec()->security_context();
  if (!s || !s->fs_group()) return std::nullopt;
  return VolumeGroup{*s->fs_group(), text_of(s->fs_group_change_policy()) == "OnRootMismatch",
                     has_had_containers(pod)};
}

void volume_references(const Object& pod, std::set<RefKey>* out) {
  if (!volumes_of(pod)) return;
  for (const storage::PodClaim& c : storage::claims_of(pod))
    out->insert({"persistentvolumeclaims", c.name});
  for (const Volume* v : *volumes_of(pod)) {
    if (const auto* c = v->config_map()) out->insert({"configmaps", string_of(c->name())});
    if (const auto* s = v->secret()) out->insert({"secrets", string_of(s->secret_name())});
    if (!v->projected() || !v->projected()->sources()) continue;
    for (const auto* s : *v->projected()->sources()) {
      if (s->config_map()) out->insert({"configmaps", string_of(s->config_map()->name())});
      if (s->secret()) out->insert({"secrets", string_of(s->secret()->name())});
    }
  }
}

std::string volume_directory(const std::string& dir, const Volume& volume) {
  std::string old = dir + "/" + string_of(volume.name());
  return exists(old) ? old : usual_directory(dir, volume);
}

Status show_old_empty_dirs(const Object& pod, const std::string& dir) {
  if (!volumes_of(pod)) return {};
  for (const Volume* v : *volumes_of(pod)) {
    if (!v->empty_dir()) continue;
    std::string now = volume_directory(dir, *v), usual = usual_directory(dir, *v);
    if (Status s = now == usual ? Status() : show_directory(now, usual); !s) return s;
  }
  return {};
}

Result<std::map<std::string, std::string>> prepare_volumes(
    const Object& pod, const std::string& dir, const PodFacts& facts, const Lookup& lookup,
    const TokenLookup& tokens, bool secrets_in_memory, const std::string& state_dir,
    const PemSources& pem) {
  std::map<std::string, std::string> out;
  if (!volumes_of(pod)) return out;
  Status first;  // one volume must not let the tokens in the others expire
  for (const Volume* v : *volumes_of(pod)) {
    if (is_persistent(*v)) continue;
    auto path =
        Preparation(pod, dir, facts, lookup, tokens, pem, secrets_in_memory).path_of(*v, state_dir);
    if (path) {
      out[string_of(v->name())] = *std::move(path);
    } else if (first) {
      first = Error(path.error().code,
                    "volume \"" + string_of(v->name()) + "\": " + path.error().message);
    }
  }
  if (!first) return first.error();
  return out;
}

std::vector<std::string> host_paths_of(const Object& pod, const std::string& state_dir) {
  std::vector<std::string> out;
  for (const Volume* v : Elements(volumes_of(pod))) {
    if (v->host_path()) out.push_back(on_node(string_of(v->host_path()->path()), state_dir));
  }
  return out;
}

Status prepare_host_paths(const Object& pod, const std::string& state_dir) {
  for (const Volume* v : Elements(volumes_of(pod))) {
    const auto* host = v->host_path();
    if (!host) continue;
    auto path = host_path(on_node(string_of(host->path()), state_dir), string_of(host->type()));
    if (!path)
      return Error(path.error().code,
                   "volume \"" + string_of(v->name()) + "\": " + path.error().message);
  }
  return {};
}

Status check_volume_sources(const Object& pod, const PodFacts& facts, const Lookup& lookup) {
  if (!volumes_of(pod)) return {};
  const TokenLookup tokens = [](const TokenKey&) { return Result<std::string>(std::string()); };
  const std::string no_directory;
  for (const Volume* v : *volumes_of(pod)) {
    if (is_persistent(*v) || v->host_path() || v->image() || v->empty_dir()) continue;
    Status s = shows_texts(*v)
                   ? Files(pod, facts, lookup, tokens, {}, no_directory, 0).add_volume(*v)
                   : no_support("this kind of volume");
    if (!s)
      return Error(s.error().code, "volume \"" + string_of(v->name()) + "\": " + s.error().message);
  }
  return {};
}

bool follows_sources(const Object& pod) {
  if (!volumes_of(pod)) return false;
  for (const Volume* v : *volumes_of(pod)) {
    if (shows_texts(*v)) return true;
  }
  return false;
}

Result<std::vector<Mount>> mounts_of(const Object& pod, const core::v1::Container& container,
                                     const std::map<std::string, std::string>& paths,
                                     const Environment& environment) {
  std::vector<Mount> out;
  if (!container.volume_mounts()) return out;
  for (const auto* m : *container.volume_mounts()) {
    auto at = paths.find(string_of(m->name()));
    const Volume* volume = volume_named(pod, text_of(m->name()));
    if (at == paths.end() || !volume)
      return Error(Code::kInvalid, "the Pod has no volume \"" + string_of(m->name()) + "\"");
    auto sub = sub_path_of(*m, environment);
    if (!sub) return sub.error();
    if (shows_texts(*volume) && belongs_to_version(at->second, *sub)) sub->insert(0, "..data/");
    bool foreign = volume->host_path() || is_persistent(*volume);
    auto source = below(at->second, foreign ? "" : *sub);
    if (!source) return source.error();
    out.push_back({.container_path = string_of(m->mount_path()),
                   .host_path = *std::move(source),
                   .read_only = m->read_only().value_or(false) || is_read_only(*volume),
                   .propagation = propagation_of(string_of(m->mount_propagation())),
                   .recursive_read_only = text_of(m->recursive_read_only()) == "Enabled" ||
                                          text_of(m->recursive_read_only()) == "IfPossible",
                   .foreign = foreign,
                   .sub_path = foreign ? *sub : ""});
  }
  return out;
}

void add_volume_devices(const Object& pod, const core::v1::Container& container,
                        const std::map<std::string, std::string>& paths, std::vector<Device>* out) {
  if (!container.volume_devices()) return;
  for (const auto* device : *container.volume_devices()) {
    auto at = paths.find(string_of(device->name()));
    if (at == paths.end()) continue;
    out->push_back({string_of(device->device_path()), at->second,
                    is_read_only(*volume_named(pod, at->first)) ? "r" : "rwm"});
  }
}

Status prepare_mounts(std::vector<Mount>* mounts, bool foreign, const std::string& dir,
                      const std::string& container) {
  std::error_code code;
  for (Mount& m : *mounts) {
    if (!foreign || !m.foreign) continue;
    auto source = below(m.host_path, m.sub_path);
    if (!source) return source.error();
    m.host_path = *std::move(source);
    m.is_file = !fs::is_directory(m.host_path, code);
  }
  if (Status s = create_mount_points(*mounts, dir, foreign); !s) return s;
  for (size_t i = 0; i < mounts->size(); ++i) {
    Mount& m = (*mounts)[i];
    if (m.foreign != foreign) continue;
    // The runtime only checks the propagation of the node's mount.
    if (m.propagation != Mount::Propagation::kPrivate) {
      bool only_receives = m.propagation == Mount::Propagation::kHostToContainer;
      if (Status s = share_mount_of(m.host_path, only_receives); !s) return s;
    }
    // The runtimes of Debian 12 and 13 make only the top mount read-only.
    if (!m.recursive_read_only || !m.read_only) continue;
    std::string view = fmt::format("{}/.read-only/{}.{}", dir, container, i);
    if (Status s = mount_read_only(m.host_path, view); !s) return s;
    m.host_path = view;
  }
  return {};
}

Status create_mount_points(const std::vector<Mount>& mounts, const std::string& dir, bool foreign) {
  std::error_code code;
  for (const Mount& inner : mounts) {
    std::string place = place_of(inner), around;
    const Mount* outer = nullptr;
    for (const Mount& other : mounts) {
      std::string each = place_of(other);
      if (each == place || !place.starts_with(each) || each.size() <= around.size()) continue;
      around = each;
      outer = &other;
    }
    if (!outer || outer->foreign != foreign || !outer->read_only ||
        !outer->host_path.starts_with(dir + "/"))
      continue;
    place.pop_back();
    std::string inside = place.substr(around.size());
    if (Status s = keep_directories(outer->host_path, inside); !s) return s;
    bool is_file = inner.foreign ? inner.is_file : !fs::is_directory(inner.host_path, code);
    auto point = below(outer->host_path, inside, is_file);
    if (!point)
      return Error(point.error().code, "can't mount " + inner.container_path + " inside " +
                                           outer->container_path + ": " + point.error().message);
  }
  return {};
}

Status remove_volumes(const std::string& dir) {
  // The only mount of most Pods is their token. Finding it in the table of mounts takes longer with
  // each Pod of the node.
  std::error_code code;
  for (fs::directory_iterator at(dir + "/kubernetes.io~projected", code), end; !code && at != end;
       at.increment(code)) {
    ::umount2(at->path().c_str(), MNT_DETACH | UMOUNT_NOFOLLOW);
  }
  if (remove_outside_mounts(dir)) return {};
  Status unmounted = unmount_below(dir), removed = remove_outside_mounts(dir);
  return unmounted ? removed : unmounted;
}

}  // namespace kubus::kubelet
