#include "agents/kubelet/workers/pod_supply.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/csi/csi_volumes.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/images.h"
#include "agents/kubelet/pods/old_crun.h"
#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/resize.h"
#include "agents/kubelet/volumes/volumes.h"
#include "bus/kit/background.h"
#include "bus/ports/lanes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/node/v1/node_generated.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

constexpr bus::Duration kRefreshVolumesEvery = std::chrono::seconds(10);
constexpr const char *kDnsNamespace = "kube-system", *kDnsName = "kube-dns";

bool is_only_pushed(const Image& image) {
  return !image.digests.empty() && std::ranges::all_of(image.digests, pushed::has_host) &&
         std::ranges::all_of(image.tags, pushed::has_host);
}

std::set<RefKey> pull_secrets(const Object& pod) {
  std::set<RefKey> out;
  const auto* list = pod.as<core::v1::Pod>()->spec()->image_pull_secrets();
  if (!list) return out;
  for (const auto* ref : *list) {
    if (ref->name()) out.insert({"secrets", ref->name()->str()});
  }
  return out;
}

std::string metadata_text(const Object& pod) {
  std::string out;
  const auto* meta = pod.as<core::v1::Pod>()->metadata();
  for (const auto* map : {meta->labels(), meta->annotations()}) {
    if (!map) continue;
    for (const auto* e : *map)
      out += e->key()->str() + '\0' + (e->value() ? e->value()->str() : "") + '\0';
    out += '\1';
  }
  for (const auto* c : containers_of(pod)) out += resources_text(*c) + '\1';
  return out + with_pod_level(pod, "");
}

// Volumes without a directory, for a runtime without processes.
std::map<std::string, std::string> placeholder_volumes(const Object& pod) {
  std::map<std::string, std::string> out;
  const auto* volumes = pod.as<core::v1::Pod>()->spec()->volumes();
  if (!volumes) return out;
  for (const auto* v : *volumes) {
    if (v->name()) out[v->name()->str()] = "";
  }
  return out;
}

void remove_in_background(const bus::Ports& ports, const std::string& dir) {
  kit::run_in_background(ports, bus::hanging_lane("trash").c_str(),
                         [dir] { return remove_outside_mounts(dir); });
}

void save_links(const std::string& path, const Environment& links) {
  std::ofstream out(path, std::ios::trunc);
  for (const auto& [name, value] : links) out << name << '=' << value << '\n';
}

Environment read_links(const std::string& path) {
  Environment out;
  for (const std::string& line : read_lines(path)) {
    size_t equals = line.find('=');
    if (equals != std::string::npos)
      out.emplace_back(line.substr(0, equals), line.substr(equals + 1));
  }
  return out;
}

}  // namespace

PodSupply::PodSupply(bus::Ports ports, Runtime& runtime, kit::Client& client, LastKnown& known,
                     ForeignFiles& files, CsiVolumes* csi, Identity identity, FactsOf facts_of,
                     NeedsImage needs_image, const PodCertificates::OnChange& on_certificates)
    : ports_(ports),
      runtime_(runtime),
      client_(client),
      known_(known),
      files_(files),
      csi_(csi),
      identity_(std::move(identity)),
      facts_of_(std::move(facts_of)),
      needs_image_(std::move(needs_image)),
      references_(ports, client, known),
      mounts_(ports, references_, files, csi, identity_),
      tokens_(ports, client),
      certificates_(ports, client, known, identity_,
                    [this, on_certificates](const std::string& uid, const std::string& warning) {
                      if (followed_.contains(uid)) followed_[uid].stale = true;
                      refresh_soon();
                      on_certificates(uid, warning);
                    }),
      services_(ports, client) {}

void PodSupply::start() {
  std::error_code code;
  if (identity_.on_disk()) {
    for (const auto& left : fs::directory_iterator(identity_.trash_dir(), code))
      remove_in_background(ports_, left.path());
  }
  refresh_timer_ = ports_.clock.after(kRefreshVolumesEvery, [this] { on_refresh_timeout(); });
}

std::string PodSupply::links_file(const std::string& uid) const {
  return identity_.pod_dir(uid) + "/service-links";
}

// ---- what a container needs ----

void PodSupply::fetch(const Object& pod, const std::string& container,
                      std::function<void(Status)> done) {
  certificates_.add(pod);
  std::set<RefKey> keys;
  volume_references(pod, &keys);
  const auto* c = container.empty() ? nullptr : container_of(pod, container);
  if (c) environment_references(*c, &keys);
  references_.fetch(std::string(pod.ns()), keys,
                    lifetime_.bind([this, pod, done = std::move(done)](Status fetched) mutable {
                      if (!fetched) return done(fetched);
                      tokens_.fetch(pod, [done = std::move(done)] { done({}); });
                    }));
}

void PodSupply::resolve(const Object& pod, const std::string& container, bus::Instant since,
                        std::function<void(Result<Supplies>)> done) {
  follow(pod);
  auto finish = [this, pod, done](Supplies supplies, Environment links, bool whole) {
    // A container keeps its variables for life, so it waits for a store that is only busy.
    if (!whole && identity_.on_disk() && ports_.bus.connected())
      return done(Error(Code::kUnavailable, "the store didn't answer with the Pod's Services"));
    auto volumes = prepare(pod);
    if (!volumes) return done(volumes.error());
    show_old_volumes(pod);
    supplies.volumes.merge(*volumes);
    if (whole && identity_.on_disk()) {
      std::string file = links_file(std::string(pod.uid()));
      save_links(file, links);
      known_.sync_soon(file);
    }
    supplies.links = std::move(links);
    done(std::move(supplies));
  };
  auto with_mounts = [this, pod, since, done, finish = std::move(finish)](Supplies supplies) {
    if (!supplies.mounted) return done(std::move(supplies));
    bool all = pod.as<core::v1::Pod>()->spec()->enable_service_links().value_or(true);
    services_.links(
        std::string(pod.ns()), all, since, earlier_links(pod),
        lifetime_.bind([finish, supplies = std::move(supplies)](Environment links, bool whole) {
          finish(supplies, std::move(links), whole);
        }));
  };
  auto with_host_paths = [this, pod, done,
                          with_mounts = std::move(with_mounts)](const Status& prepared) {
    if (prepared) return mount(pod, with_mounts);
    prepared.error().code == Code::kTimeout ? done(Supplies{.mounted = prepared})
                                            : done(prepared.error());
  };
  fetch(pod, container,
        lifetime_.bind(
            [this, pod, with_host_paths = std::move(with_host_paths), done](const Status& fetched) {
              if (!fetched) return done(fetched.error());
              if (!identity_.on_disk()) return with_host_paths({});
              files_.run(
                  std::string(pod.uid()), host_paths_of(pod, identity_.state_dir),
                  [pod, dir = identity_.state_dir] { return prepare_host_paths(pod, dir); },
                  lifetime_.bind(with_host_paths));
            }));
}

void PodSupply::mount(const Object& pod, std::function<void(Supplies)> done) {
  if (Status s = mounts_.check_marks(pod); !s) return done({.mounted = s});
  if (!identity_.on_disk()) return done({});
  if (auto pem = certificates_.contents(std::string(pod.uid())); !pem)
    return done({.mounted = pem.error()});
  mounts_.mount(
      pod,
      lifetime_.bind([this, pod, done = std::move(done)](Result<PersistentMounts::Paths> paths) {
        Supplies out;
        // The directory that was found can be the copy of a move that has begun meanwhile.
        out.mounted = paths ? mounts_.check_marks(pod) : Status(paths.error());
        if (!out.mounted) return done(std::move(out));
        out.volumes = *std::move(paths);
        unpack_images(pod, std::move(out), done);
      }));
}

Result<std::map<std::string, std::string>> PodSupply::prepare(const Object& pod) const {
  std::string uid(pod.uid());
  if (!identity_.on_disk()) return placeholder_volumes(pod);
  auto pem = certificates_.contents(uid);
  if (!pem) return pem.error();
  auto tokens = [&](const TokenKey& key) { return token_of(pod, key); };
  return prepare_volumes(pod, identity_.volumes_dir(uid), facts_of_(uid),
                         references_.lookup(std::string(pod.ns())), tokens, identity_.may_mount,
                         identity_.state_dir, *pem);
}

// Keeps an encrypted copy: after a reboot the volume is empty, and the store may be unavailable.
Result<std::string> PodSupply::token_of(const Object& pod, const TokenKey& key) const {
  std::string uid(pod.uid());
  std::set<TokenKey> keys = token_keys(pod);
  std::string path = identity_.volumes_dir(uid) + "/.tokens/" +
                     std::to_string(std::distance(keys.begin(), keys.find(key)));
  Result<std::string> token = tokens_.lookup(uid)(key);
  std::optional<std::string> copy = known_.read_secret(path);
  if (!token) return copy ? Result<std::string>(*std::move(copy)) : token;
  if (copy == *token) return token;
  if (Status s = known_.write_secret(path, *token); !s)
    ports_.log.warn("pod " + uid + ": can't save its token: " + s.error().message);
  return token;
}

// Returns the variables that a container of the Pod got last.
std::optional<Environment> PodSupply::earlier_links(const Object& pod) const {
  if (!identity_.on_disk()) return std::nullopt;
  std::string path = links_file(std::string(pod.uid()));
  return exists(path) ? std::optional(read_links(path)) : std::nullopt;
}

void PodSupply::find_dns(bus::Instant since, std::function<void(std::string)> done) {
  if (!identity_.dns.server.empty() || !identity_.on_disk()) return done(identity_.dns.server);
  auto on_found = [this, done = std::move(done)](const std::optional<Object>& found) {
    Object last = known_.find({&schema::builtin_kind("", "services"), kDnsNamespace, kDnsName});
    // The store creates a deleted Service again, and a Pod keeps its server for life.
    Object service = found && *found ? *found : last;
    if (!service) return done("");
    if (!last || last.revision() != service.revision()) known_.keep(service);
    std::string address = service.field("spec.clusterIP").value_or("");
    done(address == "None" ? "" : address);
  };
  services_.find(kDnsNamespace, kDnsName, since, lifetime_.bind(on_found));
}

// Reads an object that no notice tells about: it isn't cached.
void PodSupply::read_now(const RefKey& key, std::function<void(Result<Object>)> done) {
  references_.fetch("", {key},
                    lifetime_.bind([this, key, done = std::move(done)](const Status& read) {
                      if (!read) return done(read.error());
                      done(references_.lookup("")(key));
                    }));
}

void PodSupply::find_import(const std::string& image, std::function<void(bool)> done) {
  if (pushed::has_host(image)) return done(true);
  read_now({"images", agents::image_object_name(full_name(image))},
           [done = std::move(done)](const Result<Object>& found) { done(found && *found); });
}

void PodSupply::find_handler(const Object& pod, std::function<void(Result<std::string>)> done) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  RefKey key{"runtimeclasses", string_of(spec ? spec->runtime_class_name() : nullptr)};
  if (key.name.empty() && identity_.old_crun)
    return choose_beside_old_crun(pod, runtime_, lifetime_.bind(std::move(done)));
  if (key.name.empty()) return done(std::string());
  read_now(key, [key, done = std::move(done)](const Result<Object>& found) {
    if (!found) return done(found.error());
    if (!*found)
      return done(Error(Code::kNotFound, "the RuntimeClass \"" + key.name + "\" doesn't exist"));
    done(string_of(found->as<node::v1::RuntimeClass>()->handler()));
  });
}

// ---- images ----

void PodSupply::read_pull_secrets(const Object& pod, std::function<void(const PullSecrets&)> done) {
  auto keys = pull_secrets(pod);
  std::string ns(pod.ns());
  references_.fetch(ns, keys,
                    lifetime_.bind([this, ns, keys, done = std::move(done)](const Status&) {
                      PullSecrets out;
                      for (const RefKey& key : keys) {
                        Object secret = references_.lookup(ns)(key);
                        secret ? out.found.push_back(secret) : out.absent.push_back(key.name);
                      }
                      done(out);
                    }));
}

std::vector<Credentials> PodSupply::credentials_of(const ImageName& image,
                                                   const PullSecrets& secrets) const {
  std::string of_node =
      identity_.on_disk() ? read_or_empty(identity_.state_dir + "/config.json") : "";
  return credentials_to_try(image, secrets.found, of_node, identity_.images.mirrors);
}

void PodSupply::find_present(const Object& pod, const std::string& image, const std::string& policy,
                             std::function<void(Result<Present>)> done) {
  auto name = parse_image(image);
  if (!name) return done(name.error());
  auto on_status = [this, pod, image, name = *name, policy,
                    done](const Result<std::optional<Image>>& found) {
    if (!found) return done(found.error());
    if (*found && pushed::has_host(image)) return check_pushed(image, **found, done);
    // A runtime also finds an image by its id, in which the store sees no namespace.
    if (*found && is_only_pushed(**found)) return done(Present{});
    if (!*found || (policy == "Always" && !is_imported(**found))) return done(Present{});
    if (identity_.images.share_private || pull_records_.allows(image, **found, {}))
      return done(Present{*found});
    read_pull_secrets(
        pod, [this, image, name, present = **found, done](const PullSecrets& secrets) {
          bool allowed = pull_records_.allows(image, present, credentials_of(name, secrets));
          done(allowed ? Present{present} : Present{std::nullopt, true});
        });
  };
  runtime_.image_status(image, lifetime_.bind(on_status));
}

Error PodSupply::never_pulled(const std::string& image, const Present& present) {
  return Error(
      Code::kNotFound,
      "image \"" + image + "\" " +
          (present.withheld
               ? "was pulled with a pull secret that this Pod lacks, and imagePullPolicy is "
                 "Never; add that Secret to imagePullSecrets"
               : "is not present and imagePullPolicy is Never; import it with `kubus image "
                 "import`"));
}

void PodSupply::pull(const Object& pod, const std::string& container, const std::string& image,
                     std::function<void(Result<Image>)> done) {
  auto name = parse_image(image);
  if (!name) return done(name.error());
  auto needed = [this, uid = std::string(pod.uid()), container, image] {
    return needs_image_(uid, container, image);
  };
  if (pushed::has_host(image)) return pull_pushed(image, needed, done);
  read_pull_secrets(pod, [this, image, name = *name, needed, done](const PullSecrets& secrets) {
    ImagePuller::Request request{image, credentials_of(name, secrets), needed, {}};
    auto tried =
        static_cast<size_t>(std::ranges::count(request.credentials, false, &Credentials::empty));
    request.done = [this, image, tried, secrets, done](const Result<std::string>& id,
                                                       const Credentials& with) {
      if (id) return inspect_pulled(image, *id, with, done);
      done(Error(id.error().code, pull_failure(image, id.error().message, tried, secrets.absent,
                                               !secrets.found.empty(), identity_.images.mirrors)));
    };
    pull_imported_or_not(std::move(request));
  });
}

void PodSupply::pull_imported_or_not(ImagePuller::Request request) {
  if (!import_source_.is_used()) return guard_and_pull(std::move(request));
  RefKey key{"images", agents::image_object_name(full_name(request.image))};
  read_now(key, [this, request](const Result<Object>& found) {
    if (found && *found && !import_source_.is_known())
      return request.done(Error(Code::kUnavailable, "kubus-images hasn't started on this node"),
                          {});
    // While the store is away, a stranger's image of that name must not come first.
    bool imported = !found || *found;
    if (!imported && request.image.find('@') == std::string::npos)
      return pull_from_registry(request);
    // Imports are listed by their tags. So a digest is tried with them, and then without.
    ImagePuller::Request with_imports = request;
    with_imports.done = [this, request, imported, offer = import_source_.offer()](
                            Result<std::string> id, const Credentials& with) mutable {
      offer.reset();
      if (id || imported || !request.needed()) return request.done(std::move(id), with);
      pull_from_registry(request);
    };
    guard_and_pull(std::move(with_imports));
  });
}

// Another pull may show the imports meanwhile. Then "not found" can be their server's answer, and
// only a pull without them tells the registry's.
void PodSupply::pull_from_registry(ImagePuller::Request request) {
  ImagePuller::Request first = request;
  first.done = [this, request, before = import_source_.switches()](Result<std::string> id,
                                                                   const Credentials& with) {
    if (id || !request.needed() || !is_image_missing(id.error().message) ||
        !import_source_.was_shown_since(before))
      return request.done(std::move(id), with);
    // That pull can be long, and meanwhile nothing would notice that this Pod is deleted.
    constexpr std::chrono::seconds kPatience{10};
    struct Wait {
      std::unique_ptr<bus::Timer> timer;
      bool is_over = false;
    };
    auto wait = std::make_shared<Wait>();
    wait->timer =
        ports_.clock.after(kPatience, lifetime_.bind([own = wait.get(), request, id, with] {
          own->is_over = true;
          request.done(id, with);
        }));
    import_source_.when_hidden(lifetime_.bind([this, request, wait] {
      if (!wait->is_over) pull_from_registry(request);
    }));
  };
  guard_and_pull(std::move(first));
}

void PodSupply::guard_and_pull(ImagePuller::Request request) {
  if (std::ranges::none_of(request.credentials, is_from_pull_secret))
    return puller_.pull(std::move(request));
  auto shared = std::make_shared<ImagePuller::Request>(std::move(request));
  runtime_.list_images(lifetime_.bind([this, shared](const Result<std::vector<Image>>& present) {
    Status guarded =
        present ? pull_records_.guard(shared->image, *present) : Status(present.error());
    guarded ? puller_.pull(std::move(*shared)) : shared->done(guarded.error(), {});
  }));
}

void PodSupply::inspect_pulled(const std::string& image, const std::string& id,
                               const Credentials& with, std::function<void(Result<Image>)> done) {
  auto on_status = [this, image, with, done](const Result<std::optional<Image>>& found) {
    if (!found) return done(found.error());
    if (!*found)
      return done(
          Error(Code::kNotFound, "image \"" + image + "\" is not present after it was pulled"));
    if (Status s = pull_records_.add(image, **found, with); !s)
      ports_.log.warn("can't record the pull of " + image + ": " + s.error().message);
    done(**found);
  };
  runtime_.image_status(id, lifetime_.bind(on_status));
}

// ---- volumes of Pods that run ----

void PodSupply::track(const Object& before, const Object& now) {
  if (now && csi_) csi_->on_pod(now);
  if (now) references_.hold(std::string(now.ns()), references_of(now));
  if (before) references_.release(std::string(before.ns()), references_of(before));
  if (before || !now || !identity_.on_disk() || !identity_.may_mount) return;
  std::string uid(now.uid());
  if (read_pod(now).finished || !exists(identity_.pod_dir(uid))) return;
  to_adopt_[uid] = now;
  show_old_volumes(now);
  adopt(now);
}

// An earlier release created no views, and `kubus down` removes those of containers that it leaves
// running.
void PodSupply::adopt(const Object& pod) {
  mounts_.show(pod, [this, uid = std::string(pod.uid())](const Status& shown) {
    if (shown) to_adopt_.erase(uid);
  });
}

void PodSupply::show_old_volumes(const Object& pod) const {
  if (!identity_.on_disk() || !identity_.may_mount) return;
  std::string uid(pod.uid());
  if (Status s = show_old_empty_dirs(pod, identity_.volumes_dir(uid)); !s)
    ports_.log.warn("pod " + uid + ": backup agents miss a volume: " + s.error().message);
}

void PodSupply::follow(const Object& pod) {
  if (!identity_.on_disk() || !follows_sources(pod)) return;
  std::string metadata = metadata_text(pod);
  auto [at, fresh] = followed_.try_emplace(std::string(pod.uid()));
  at->second.pod = pod;
  if (!fresh && at->second.metadata == metadata) return;
  at->second.metadata = std::move(metadata);
  at->second.stale = true;
  refresh_soon();
}

bool PodSupply::drop(const std::string& uid) {
  followed_.erase(uid);
  to_adopt_.erase(uid);
  tokens_.forget(uid);
  certificates_.drop(uid);
  if (!identity_.on_disk()) return true;
  if (!mounts_.unmount(uid)) return false;
  // A build can leave millions of files.
  std::string empty_dirs = identity_.volumes_dir(uid) + "/kubernetes.io~empty-dir",
              trash = identity_.trash_dir() + "/" + uid;
  if (exists(empty_dirs) && unmount_below(empty_dirs) &&
      make_directories(identity_.trash_dir(), 0700) &&
      std::rename(empty_dirs.c_str(), trash.c_str()) == 0)
    remove_in_background(ports_, trash);
  // What stays is reported when the Pod's directory is removed.
  (void)remove_volumes(identity_.volumes_dir(uid));
  (void)remove_outside_mounts(identity_.devices_dir(uid));
  return true;
}

bool PodSupply::has_volumes(const std::string& uid) const {
  return exists(identity_.volumes_dir(uid)) || exists(identity_.devices_dir(uid)) ||
         to_adopt_.contains(uid) || certificates_.has(uid) || (csi_ && csi_->has_volumes(uid));
}

std::set<std::string> PodSupply::users_of_plugins() const {
  return csi_ ? csi_->pods() : std::set<std::string>();
}

void PodSupply::drop_reference(std::string_view resource, std::string_view ns,
                               std::string_view name) {
  RefKey gone{std::string(resource), std::string(name)};
  references_.invalidate(std::string(ns), gone);
  if (csi_ && resource == "persistentvolumeclaims") csi_->on_claim(ns, name);
  for (auto& [uid, followed] : followed_) {
    if (followed.pod.ns() != ns) continue;
    std::set<RefKey> keys;
    volume_references(followed.pod, &keys);
    followed.stale |= keys.count(gone) > 0;
  }
  refresh_soon();
}

void PodSupply::drop_old() {
  references_.invalidate_all();
  if (csi_) csi_->on_claim("", "");
  for (auto& [uid, followed] : followed_) followed.stale = true;
  refresh_soon();
}

void PodSupply::renew_tokens(std::function<void()> done) {
  tokens_.outdate_all();
  if (csi_) csi_->outdate_tokens();
  for (auto& [uid, followed] : followed_) followed.stale = true;
  refresh_soon();
  await_tokens(std::move(done));
}

void PodSupply::await_tokens(std::function<void()> done) {
  constexpr bus::Duration kCheckTokensEvery = std::chrono::milliseconds(200);
  tokens_timer_ = ports_.clock.after(kCheckTokensEvery, [this, done = std::move(done)] {
    bool waits = std::ranges::any_of(followed_, [this](const auto& entry) {
      const auto& [uid, followed] = entry;
      return followed.busy || (followed.trouble.empty() && tokens_.has_outdated(uid) &&
                               exists(identity_.volumes_dir(uid)));
    });
    waits ? await_tokens(done) : done();
  });
}

std::set<RefKey> PodSupply::references_of(const Object& pod) {
  std::set<RefKey> out = pull_secrets(pod);
  volume_references(pod, &out);
  for (const auto* c : containers_of(pod)) environment_references(*c, &out);
  return out;
}

void PodSupply::refresh_soon() {
  if (soon_timer_) return;
  soon_timer_ = ports_.clock.after(bus::Duration(0), [this] {
    soon_timer_.reset();
    for (auto& [uid, followed] : followed_) {
      if (followed.stale) refresh(uid);
    }
  });
}

void PodSupply::on_refresh_timeout() {
  refresh_timer_ = ports_.clock.after(kRefreshVolumesEvery, [this] { on_refresh_timeout(); });
  for (const auto& [uid, pod] : std::map(to_adopt_)) adopt(pod);
  int64_t now = ports_.clock.wall_ns();
  for (auto& [uid, followed] : followed_) {
    int64_t due = tokens_.due(uid);
    // After a restart the tokens of running Pods aren't cached.
    bool unknown = due == 0 && !token_keys(followed.pod).empty();
    if (followed.stale || unknown || (due != 0 && due <= now)) refresh(uid);
  }
}

// Updates existing volumes only: they are created with the Pod's first container.
void PodSupply::refresh(const std::string& uid) {
  Followed& followed = followed_[uid];
  std::error_code code;
  if (followed.busy || !fs::exists(identity_.volumes_dir(uid), code)) return;
  followed.busy = true;
  followed.stale = false;
  fetch(followed.pod, "", lifetime_.bind([this, uid](Status fetched) {
    auto at = followed_.find(uid);
    if (at == followed_.end()) return;
    at->second.busy = false;
    Status done = fetched;
    if (done) {
      auto volumes = prepare(at->second.pod);
      if (!volumes) done = volumes.error();
    }
    if (at->second.stale) refresh_soon();  // something has changed meanwhile
    std::set<RefKey> keys;
    volume_references(at->second.pod, &keys);
    at->second.stale |= !done || !references_.is_current(std::string(at->second.pod.ns()), keys);
    std::string before = std::exchange(at->second.trouble, done ? "" : done.error().message);
    if (!done && before != at->second.trouble)
      ports_.log.warn("pod " + uid + ": can't update its volumes: " + at->second.trouble);
  }));
}

}  // namespace kubus::kubelet
