#include "agents/kubelet/csi/attempts.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <utility>

#include "agents/kubelet/csi/requests.h"
#include "agents/kubelet/pods/sources.h"
#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/volumes/ownership.h"
#include "bus/ports/lanes.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

std::string directory_above(const std::string& path) {
  return std::filesystem::path(path).parent_path();
}

// A sequence of steps. Each ends with next(), fail() or wait().
class CsiAttempt : public std::enable_shared_from_this<CsiAttempt> {
 public:
  CsiAttempt(const CsiTools& tools, CsiVolume& volume, std::string target,
             std::function<void(CsiOutcome)> done)
      : t_(tools),
        volume_(volume),
        target_(std::move(target)),
        use_(volume.uses.at(target_)),
        done_(std::move(done)) {
    source_.pod = use_.pod;
    source_.name = use_.name;
  }

  void set_up() {
    using A = CsiAttempt;
    steps_ = {&A::find_plugin, &A::read_claim, &A::read_volume, &A::read_driver,
              &A::ask_plugin,  &A::attach,     &A::stage,       &A::get_tokens,
              &A::publish,     &A::set_group,  &A::set_ready,   &A::expand};
    next();
  }

  void tear_down() {
    steps_ = {&CsiAttempt::unpublish, &CsiAttempt::remove_target, &CsiAttempt::unstage};
    next();
  }

 private:
  void next() {
    if (steps_.empty()) return done_({{}, false, repeats()});
    auto step = steps_.front();
    steps_.pop_front();
    (this->*step)();
  }
  void fail(const Error& error) { done_({error}); }
  void wait(const std::string& why) { done_({Error(Code::kUnavailable, why), true}); }
  void next_if(const Status& status) { status ? next() : fail(status.error()); }

  // Returns `f` as a completion that keeps the attempt alive.
  template <class F>
  auto later(F f) {
    return t_.owner.bind(
        [self = shared_from_this(), f = std::move(f)](auto... a) { f(std::move(a)...); });
  }

  // Calls `then` with an empty Object if it doesn't exist.
  void read(const ObjectKey& key, const std::function<void(const Object&)>& then) {
    t_.client.get(key, later([this, key, then](const Result<Object>& found) {
                    if (found) return then(*found);
                    if (found.error().code == Code::kNotFound) return then({});
                    fail(Error(found.error().code,
                               fmt::format("can't read {}: {}", key.str(), found.error().message)));
                  }));
  }

  void read_into(const ObjectKey& key, Object* to) {
    read(key, [this, key, to](const Object& found) {
      if (!found) return fail(Error(Code::kNotFound, fmt::format("{} doesn't exist", key.str())));
      *to = found;
      next();
    });
  }

  const storage::v1::CSIDriverSpec* settings() const {
    return source_.driver ? source_.driver.as<storage::v1::CSIDriver>()->spec() : nullptr;
  }
  bool repeats() const { return settings() && settings()->requires_republish().value_or(false); }
  bool publishes() const { return !use_.ready || repeats(); }
  Status save() const { return save_record(t_.state_dir, volume_); }

  // ---- what the calls need ----

  void find_plugin() {
    auto found = t_.drivers.find(volume_.handle.driver);
    if (!found) return wait(found.error().message);
    driver_ = *found;
    next();
  }

  void read_claim() {
    if (use_.claim.empty()) return next();
    read_into({&schema::builtin_kind("", "persistentvolumeclaims"), std::string(source_.pod.ns()),
               use_.claim},
              &source_.claim);
  }

  void read_volume() {
    if (use_.volume.empty()) return next();
    read_into({&schema::builtin_kind("", "persistentvolumes"), "", use_.volume}, &source_.volume);
  }

  void read_driver() {
    if (handle_of(source_).handle != volume_.handle.handle)
      return fail(Error(Code::kConflict, "the PersistentVolume was replaced by another one"));
    read({&schema::builtin_kind("storage.k8s.io", "csidrivers"), "", volume_.handle.driver},
         [this](const Object& found) {
           source_.driver = found;
           next_if(check_lifecycle(source_));
         });
  }

  void ask_plugin() {
    t_.plugins.get_capabilities(driver_.endpoint, later([this](const Result<CsiCapabilities>& c) {
                                  if (!c) return fail(c.error());
                                  plugin_ = *c;
                                  request_ = request_of(source_, plugin_);
                                  request_.target_path = driver_.root + target_;
                                  if (plugin_.stages && source_.volume)
                                    request_.staging_path = driver_.root + volume_.staging;
                                  next();
                                }));
  }

  // The attachment is read after the Node lists the volume: from then on it isn't deleted.
  void attach() {
    if (!publishes() || !source_.volume || !storage::needs_attachment(source_.driver))
      return next();
    if (!std::exchange(volume_.attached, true)) t_.report_in_use();
    if (!t_.reporter.is_reported(storage::attachment_id(volume_.handle)))
      return wait("the node's status doesn't list the volume yet");
    std::string name = storage::attachment_name(volume_.handle, t_.node);
    read({&schema::builtin_kind("storage.k8s.io", "volumeattachments"), "", name},
         [this, name](const Object& found) { on_attachment(name, found); });
  }

  void on_attachment(const std::string& name, const Object& found) {
    if (!found)
      return wait(
          fmt::format("the volume {}; another node may still have it", phrase::kNotAttached));
    const auto* status = found.as<storage::v1::VolumeAttachment>()->status();
    if (found.terminating())
      return wait("the volume is being detached, and is attached after that");
    if (status && status->attached().value_or(false)) {
      for (const auto* entry : Elements(status->attachment_metadata()))
        request_.publish_context[string_of(entry->key())] = string_of(entry->value());
      return next();
    }
    if (status && status->attach_error())
      return fail(
          Error(Code::kUnavailable, fmt::format("it can't attach the volume: {}",
                                                text_of(status->attach_error()->message()))));
    wait(fmt::format("it hasn't attached the volume (VolumeAttachment {}): {}", name,
                     source_.driver ? "check that its attacher runs"
                                    : "it needs an attacher, or a CSIDriver with attachRequired: "
                                      "false"));
  }

  void get_tokens() {
    constexpr int64_t kTokenSeconds = 3600;
    std::set<TokenKey> keys;
    for (const auto* r : Elements(get(settings(), &storage::v1::CSIDriverSpec::token_requests)))
      keys.insert({string_of(r->audience()), r->expiration_seconds().value_or(kTokenSeconds)});
    if (keys.empty() || !publishes()) return next();
    t_.tokens.fetch(source_.pod, keys, later([this, keys] {
                      for (const TokenKey& key : keys) {
                        auto token = t_.tokens.lookup(use_.uid)(key);
                        if (!token) return fail(token.error());
                        int64_t end = t_.tokens.end_of(use_.uid, key) / kSecond;
                        tokens_[key.audience] = {{"token", *token},
                                                 {"expirationTimestamp", codec::format_time(end)}};
                      }
                      next();
                    }));
  }

  // ---- calls ----

  // Adds the call's Secret, and calls the plugin. `may_be_done` is recorded as true before, and
  // restored if the plugin refuses: nothing has to be reverted then.
  void call(CsiCall which, const CsiRequest& request, bool* may_be_done,
            const std::function<void(const Status&)>& then) {
    auto send = [this, which, may_be_done, then](const CsiRequest& complete) {
      bool before = std::exchange(*may_be_done, true);
      if (Status s = save(); !s) return fail(s.error());
      t_.plugins.call(
          driver_.endpoint, which, complete, later([may_be_done, before, then](const Status& s) {
            if (!s && s.error().code != Code::kTimeout && s.error().code != Code::kUnavailable)
              *may_be_done = before;
            then(s);
          }));
    };
    std::optional<ObjectKey> key = secret_of(source_, which);
    if (!key) return send(request);
    read(*key, [this, key, request, send](const Object& secret) {
      auto values = look_up([&](const RefKey&) { return secret; }, {"secrets", key->name}, false);
      if (!values)
        return fail(Error(Code::kNotFound,
                          fmt::format("the Secret {}/{} doesn't exist", key->ns, key->name)));
      CsiRequest complete = request;
      complete.secrets.merge(*values);
      send(complete);
    });
  }

  void stage() {
    if (request_.staging_path.empty() || volume_.staged || use_.ready) return next();
    if (Status s = make_directories(t_.state_dir + volume_.staging, 0750); !s)
      return fail(s.error());
    call(CsiCall::kStage, request_, &volume_.may_be_staged, [this](const Status& s) {
      volume_.staged = static_cast<bool>(s);
      next_if(s);
    });
  }

  void publish() {
    if (!publishes()) return next();
    if (Status s = make_directories(directory_above(t_.state_dir + target_), 0750); !s)
      return fail(s.error());
    CsiRequest request = request_;
    add_pod_info(source_, &request.volume_context);
    if (!tokens_.empty()) {
      bool secret = settings()->service_account_token_in_secrets().value_or(false);
      (secret ? request.secrets
              : request.volume_context)["csi.storage.k8s.io/serviceAccount.tokens"] =
          json::serialize(tokens_);
    }
    call(CsiCall::kPublish, request, &use_.may_be_published, [this](const Status& s) {
      if (!s) volume_.staged = false;  // a plugin that restarted may have lost it
      // Containers would write to a directory that the runtime creates.
      if (s && !use_.ready && !is_mount_root(t_.state_dir + target_) &&
          !exists(t_.state_dir + target_))
        return fail(Error(Code::kInternal,
                          fmt::format("it has published the volume, but {} doesn't exist on the "
                                      "node: the plugin must mount the directory above as a "
                                      "hostPath with mountPropagation: Bidirectional",
                                      request_.target_path)));
      published_ = true;
      next_if(s);
    });
  }

  void set_group() {
    auto group = group_for_files(source_, plugin_);
    if (use_.ready || !group) return next();
    auto result = std::make_shared<Status>();
    auto refusal = std::make_shared<std::string>();
    t_.ports.workers.run(
        bus::hanging_lane(target_),
        [result, refusal, group = *group, path = t_.state_dir + target_] {
          *result = apply_group(path, group, refusal.get());
        },
        later([this, result, refusal] {
          if (!refusal->empty()) t_.ports.log.warn("fsGroup: " + *refusal);
          next_if(*result);
        }));
  }

  void set_ready() {
    if (!use_.ready && !published_) return wait("the volume was unmounted meanwhile");
    if (!std::exchange(use_.ready, true)) use_.mount_point = is_mounted(t_.state_dir + target_);
    if (source_.claim && volume_.bytes == 0)
      volume_.bytes = storage::capacity_in_status(source_.claim).units();
    next_if(save());
  }

  // Of a shared volume, the first node finishes the claim's expansion; the others follow.
  void expand() {
    if (!source_.volume) return next();
    Quantity size = storage::capacity_of(source_.volume);
    bool pending = waits_for_node(source_.claim);
    bool follows = plugin_.expands && storage::allows_many_nodes(source_.volume) &&
                   volume_.bytes < size.units() &&
                   storage::capacity_in_status(source_.claim) >= size &&
                   !source_.claim.annotation("volume.kubernetes.io/node-expansion-not-required");
    if (!pending && !follows) return next();
    auto then = [this, size, pending](const Status& result) {
      if (result) volume_.bytes = size.units();
      pending ? report_expansion(size.str(), result) : next_if(result);
    };
    if (!plugin_.expands) return then({});
    request_.bytes = size.units();
    call(CsiCall::kExpand, request_, &use_.may_be_published, then);
  }

  void report_expansion(const std::string& size, const Status& result) {
    json::object patch =
        expansion_patch(source_.claim, size, result, t_.ports.clock.wall_seconds());
    if (patch.empty()) return next_if(result);
    kit::WriteOptions options;
    options.subresource = "status";
    options.revision = source_.claim.revision();
    t_.client.merge_patch(source_.claim.key(), json::serialize(patch), options,
                          later([this, size, result](const Result<Object>& written) {
                            if (!written) return wait(written.error().message);
                            if (result)
                              t_.recorder.normal(source_.claim, "FileSystemResizeSuccessful",
                                                 fmt::format("the volume has {} now", size));
                            next_if(result);
                          }));
  }

  // ---- the way back ----

  void revert(CsiCall which, bool* may_be_done) {
    auto found = t_.drivers.find(volume_.handle.driver);
    if (!found) return wait(found.error().message);
    request_.volume_id = volume_.handle.handle;
    request_.staging_path = found->root + volume_.staging;
    request_.target_path = found->root + target_;
    t_.plugins.call(found->endpoint, which, request_, later([this, may_be_done](const Status& s) {
                      if (!s && s.error().code != Code::kNotFound) return fail(s.error());
                      *may_be_done = false;
                      next();
                    }));
  }

  void unpublish() {
    use_.ready = use_.mount_point = false;
    use_.may_be_published ? revert(CsiCall::kUnpublish, &use_.may_be_published) : next();
  }

  // Removes the empty directory or the file, and the directory above if that is empty then.
  Status remove_place(const std::string& place) const {
    std::string path = t_.state_dir + place;
    if (is_mounted(path) || (std::remove(path.c_str()) != 0 && errno == EBUSY))
      return Error(Code::kConflict, fmt::format("it has left {} mounted", path));
    ::rmdir(directory_above(path).c_str());
    return {};
  }

  void remove_target() {
    Status removed = remove_place(target_);
    use_.may_be_published = !removed;
    next_if(removed);
  }

  void unstage() {
    if (volume_.uses.size() > 1 || volume_.staging.empty()) return next();
    volume_.staged = false;
    steps_.push_back(&CsiAttempt::remove_staging);
    volume_.may_be_staged ? revert(CsiCall::kUnstage, &volume_.may_be_staged) : next();
  }

  void remove_staging() {
    Status removed = remove_place(volume_.staging);
    volume_.may_be_staged = !removed;
    next_if(removed);
  }

  const CsiTools& t_;
  CsiVolume& volume_;
  std::string target_;
  CsiUse& use_;
  std::function<void(CsiOutcome)> done_;
  std::deque<void (CsiAttempt::*)()> steps_;
  CsiSource source_;
  CsiDriver driver_;
  CsiCapabilities plugin_;
  CsiRequest request_;
  bool published_ = false;
  json::object tokens_;  // by audience
};

}  // namespace

void set_up(const CsiTools& tools, CsiVolume& volume, const std::string& target,
            std::function<void(CsiOutcome)> done) {
  std::make_shared<CsiAttempt>(tools, volume, target, std::move(done))->set_up();
}

void tear_down(const CsiTools& tools, CsiVolume& volume, const std::string& target,
               std::function<void(CsiOutcome)> done) {
  std::make_shared<CsiAttempt>(tools, volume, target, std::move(done))->tear_down();
}

}  // namespace kubus::kubelet
