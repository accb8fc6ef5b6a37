// The contents of the projected sources clusterTrustBundle and podCertificate. A source keeps its
// last content, also encrypted on disk, so that its Pod outlasts the store, the signer and this
// process. Follows nothing while no Pod has such a source. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "agents/kubelet/offline/last_known.h"
#include "agents/kubelet/pods/identity.h"
#include "agents/kubelet/pods/references.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/pki/pod_keys.h"

namespace kubus::kubelet {

// The error of a Pod whose sources have no content yet, while nothing is wrong.
inline constexpr std::string_view kAwaitsCertificates = "waiting for its certificates";

class PodCertificates {
 public:
  // Reports that contents() has changed, or with a `warning`, why a content is out of date.
  using OnChange = std::function<void(const std::string& uid, const std::string& warning)>;

  PodCertificates(bus::Ports ports, kit::Client& client, LastKnown& known, const Identity& identity,
                  OnChange on_change)
      : ports_(ports),
        client_(client),
        known_(known),
        identity_(identity),
        on_change_(std::move(on_change)) {}

  // Keeps the Pod's sources up to date until drop(). Repeated calls do nothing.
  void add(const Object& pod);
  void drop(const std::string& uid) { pods_.erase(uid); }
  bool has(const std::string& uid) const { return pods_.contains(uid); }
  // kUnavailable: a source has never had a content, with the reason.
  Result<PemSources> contents(const std::string& uid) const;

 private:
  // A certificate that is being obtained. Its end cancels its callbacks.
  struct Order {
    std::optional<pki::PodKey> key;
    std::string name;  // of the request; it derives from the key, so a retry creates no second one
    Lifetime lifetime;
  };
  struct Source {
    Object pod;
    std::string volume, file;
    boost::json::object spec;
    bool is_bundle = false;
    bool is_current = false;  // of a bundle: none has changed since it was computed
    std::optional<std::string> content;
    std::string trouble;
    int64_t refresh_at = 0;   // of a certificate, in unix seconds
    bus::Instant retry_at{};  // no request is sent earlier
    std::unique_ptr<Order> order;
  };

  void follow(std::unique_ptr<kit::Informer>& informer, kit::InformerOptions options);
  void update_after(bus::Duration delay);
  void update();
  void update_certificate(Source& source);
  void create_key(Source& source);
  void send_request(Source& source);
  void take_answer(Source& source, const Object& request);
  // Records a new content, or the reason why there is none.
  void set(Source& source, const Result<std::string>& content);

  bus::Ports ports_;
  kit::Client& client_;
  LastKnown& known_;
  const Identity& identity_;
  OnChange on_change_;
  std::map<std::string, std::map<SourceKey, Source>> pods_;  // by uid
  std::unique_ptr<kit::Informer> bundles_, requests_;
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::kubelet
