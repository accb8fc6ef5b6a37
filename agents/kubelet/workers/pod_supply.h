// What containers need beyond the Pod itself: ConfigMaps, Secrets, tokens, Services, volumes,
// images. Keeps the volumes of running Pods up to date. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/pods/certificates.h"
#include "agents/kubelet/pods/reference_cache.h"
#include "agents/kubelet/pods/service_links.h"
#include "agents/kubelet/pods/tokens.h"
#include "agents/kubelet/workers/configs.h"
#include "agents/kubelet/workers/image_puller.h"
#include "agents/kubelet/workers/import_source.h"
#include "agents/kubelet/workers/persistent_mounts.h"
#include "agents/kubelet/workers/pull_records.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/image/name.h"

namespace kubus::kubelet {

struct Supplies {
  std::map<std::string, std::string> volumes;  // host path by name
  Status mounted;                              // why persistent or image volumes aren't available
  const char* reason = "ContainerCreating";    // of the waiting container, if not `mounted`
  Environment links;                           // of Services
};

// Its id, then its tags.
std::vector<std::string> names_of(const Image& image);

class PodSupply {
 public:
  using FactsOf = std::function<PodFacts(const std::string& uid)>;
  // Returns whether the Pod still needs the image for that container; "" : for a volume.
  using NeedsImage = std::function<bool(const std::string& uid, const std::string& container,
                                        const std::string& image)>;

  // `csi` null: the node has no CSI plugins.
  PodSupply(bus::Ports ports, Runtime& runtime, kit::Client& client, LastKnown& known,
            ForeignFiles& files, CsiVolumes* csi, Identity identity, FactsOf facts_of,
            NeedsImage needs_image, const PodCertificates::OnChange& on_certificates);
  void start();

  // Gets everything that the container refers to, its Pod's volumes and the variables of Services
  // that existed at `since`. Errors name what is missing. Calls back at once or later.
  void resolve(const Object& pod, const std::string& container, bus::Instant since,
               std::function<void(Result<Supplies>)> done);
  // Finds the address of the cluster's DNS: the configured one, else that of the Service kube-dns;
  // "": there is none. Calls back at once or later.
  void find_dns(bus::Instant since, std::function<void(std::string)> done);
  // Returns the handler of the Pod's RuntimeClass; "": the runtime's default. Calls back at once or
  // later.
  void find_handler(const Object& pod, std::function<void(Result<std::string>)> done);
  struct Present {
    std::optional<Image> image;  // nullopt: it must be pulled
    bool withheld = false;       // the node has it, but the Pod lacks credentials that pulled it
  };
  // Finds an image on the node that the Pod may use without a pull, by its policy and credentials.
  void find_present(const Object& pod, const std::string& image, const std::string& policy,
                    std::function<void(Result<Present>)> done);
  // Returns the error for an image that must be pulled although the policy is Never.
  static Error never_pulled(const std::string& image, const Present& present);
  // Pulls an image with the Pod's pull secrets, as long as the container ("" : a volume) needs it.
  // kInvalid: `image` is malformed.
  void pull(const Object& pod, const std::string& container, const std::string& image,
            std::function<void(Result<Image>)> done);
  // Calls back with the image, after a pull if the policy requires one.
  void find_image(const Object& pod, const std::string& image, const std::string& policy,
                  std::function<void(Result<Image>)> done);

  // Calls back with whether the image is an imported or pushed one, which other nodes deliver.
  void find_import(const std::string& image, std::function<void(bool)> done);

  // Reports a new version of a Pod of this node; `before` or `now` is empty if it is added or
  // removed.
  void track(const Object& before, const Object& now);
  // Keeps existing volumes of the Pod up to date with its labels and sources.
  void follow(const Object& pod);
  // Unmounts and removes its volumes. False: a CSI plugin still has one, and nothing was removed.
  bool drop(const std::string& uid);
  bool has_volumes(const std::string& uid) const;
  // The uids of the Pods with CSI volumes.
  std::set<std::string> users_of_plugins() const;
  void drop_reference(std::string_view resource, std::string_view ns, std::string_view name);
  // Notices may have been missed: reads all references again.
  void drop_old();
  // Replaces all tokens, and calls `done` when the volumes have the new ones. Volumes that can't be
  // updated for another reason don't delay that. Replaces the `done` of an earlier call.
  void renew_tokens(std::function<void()> done);
  // All ConfigMaps, Secrets and claims that the Pod refers to.
  static std::set<RefKey> references_of(const Object& pod);
  Lookup lookup(const std::string& ns) const { return references_.lookup(ns); }
  PersistentMounts& mounts() { return mounts_; }

 private:
  struct Followed {
    Object pod;
    std::string metadata;  // labels, annotations and resources, as text
    std::string trouble;   // why the volumes can't be updated; logged once
    bool stale = false, busy = false;
  };
  struct PullSecrets {
    std::vector<Object> found;
    std::vector<std::string> absent;
  };

  std::string links_file(const std::string& uid) const;
  void mount(const Object& pod, std::function<void(Supplies)> done);
  // ---- image volumes: image_volumes.cc ----
  // Creates the Pod's missing image volumes, one after the other.
  void unpack_images(const Object& pod, Supplies supplies, std::function<void(Supplies)> done);
  void unpack(const Image& image, const std::string& dir, std::function<void(Status)> done);

  // ---- pushed images: pushed_images.cc ----
  // Calls back with the PushedImage that the name stands for now; empty: there is none.
  void read_pushed(const std::string& image, std::function<void(Result<Object>)> done);
  // Accepts the node's copy unless the image was removed, or its tag has moved.
  void check_pushed(const std::string& image, const Image& present,
                    std::function<void(Result<Present>)> done);
  void pull_pushed(const std::string& image, std::function<bool()> needed,
                   std::function<void(Result<Image>)> done);

  void fetch(const Object& pod, const std::string& container, std::function<void(Status)> done);
  Result<std::map<std::string, std::string>> prepare(const Object& pod) const;
  Result<std::string> token_of(const Object& pod, const TokenKey& key) const;
  std::optional<Environment> earlier_links(const Object& pod) const;
  void adopt(const Object& pod);
  void show_old_volumes(const Object& pod) const;
  void on_refresh_timeout();
  void refresh_soon();
  void await_tokens(std::function<void()> done);
  void refresh(const std::string& uid);
  void read_pull_secrets(const Object& pod, std::function<void(const PullSecrets&)> done);
  std::vector<Credentials> credentials_of(const agents::ImageName& image,
                                          const PullSecrets& secrets) const;
  void pull_imported_or_not(ImagePuller::Request request);
  void pull_from_registry(ImagePuller::Request request);
  void guard_and_pull(ImagePuller::Request request);
  void inspect_pulled(const std::string& image, const std::string& id, const Credentials& with,
                      std::function<void(Result<Image>)> done);
  void read_now(const RefKey& key, std::function<void(Result<Object>)> done);

  bus::Ports ports_;
  Runtime& runtime_;
  kit::Client& client_;
  LastKnown& known_;
  ForeignFiles& files_;
  CsiVolumes* csi_;
  Identity identity_;
  FactsOf facts_of_;
  NeedsImage needs_image_;
  ImagePuller puller_{ports_.clock, runtime_};
  PullRecords pull_records_{ports_.clock,
                            identity_.on_disk() ? identity_.state_dir + "/pulls" : ""};
  ImportSource import_source_{ports_.log, identity_.images};
  ReferenceCache references_;
  PersistentMounts mounts_;
  TokenCache tokens_;
  PodCertificates certificates_;
  ServiceCache services_;
  std::map<std::string, Followed> followed_;  // by uid
  // Pods from before this start of the kubelet whose volumes may lack their views, by uid.
  std::map<std::string, Object> to_adopt_;
  std::unique_ptr<bus::Timer> refresh_timer_, soon_timer_, tokens_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
