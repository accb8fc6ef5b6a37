#include "agents/kubelet/pods/certificates.h"

#include <fmt/format.h>

#include <set>

#include "schemas/certificates/v1/certificates_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/common/host/pki/bundles.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr bus::Duration kCheckCertificatesEvery = std::chrono::seconds(10);
// The store accepts no earlier refresh. This limits the requests of a node with a wrong clock.
constexpr bus::Duration kMinCertificateAge = std::chrono::minutes(5);

const schema::KindInfo& certificates_kind(std::string_view resource) {
  return schema::builtin_kind("certificates.k8s.io", resource);
}

bool has_pem_sources(const Object& pod) {
  for (const auto* volume : Elements(pod.as<core::v1::Pod>()->spec()->volumes())) {
    if (volume->projected() == nullptr) continue;
    for (const auto* source : Elements(volume->projected()->sources())) {
      if (source->cluster_trust_bundle() || source->pod_certificate()) return true;
    }
  }
  return false;
}

// Returns each certificate of the selected bundles once.
Result<std::string> trusted_certificates(const json::object& source, const kit::Informer& bundles) {
  const std::string name = string_in(source, "name"), signer = string_in(source, "signerName");
  auto selector = selectors::LabelSelector::from_value(value_in(source, "labelSelector"));
  if (!selector) return selector.error();
  std::set<std::string> blocks;
  for (const auto& entry : bundles.all()) {
    const Object& bundle = entry.second;
    const auto* spec = bundle.as<certificates::v1::ClusterTrustBundle>()->spec();
    const bool matches = text_of(spec->signer_name()) == signer &&
                         selector->matches([&](std::string_view key) { return bundle.label(key); });
    if (!matches && bundle.name() != name) continue;
    for (std::string& block : pki::blocks_of(text_of(spec->trust_bundle())))
      blocks.insert(std::move(block));
  }
  if (!blocks.empty() || flag_in(source, "optional")) return fmt::to_string(fmt::join(blocks, ""));
  if (!name.empty()) return Error(Code::kNotFound, "ClusterTrustBundle \"" + name + "\" not found");
  return Error(Code::kNotFound, "the labelSelector matches no ClusterTrustBundle of " + signer);
}

json::object certificate_request(const Object& pod, const json::object& source,
                                 const std::string& name, const pki::PodKey& key,
                                 const Object& account, const Object& node) {
  const json::object owner{
      {"apiVersion", "v1"}, {"kind", "Pod"}, {"name", pod.name()}, {"uid", pod.uid()}};
  const json::object spec{{"signerName", text_in(source, "signerName")},
                          {"podName", pod.name()},
                          {"podUID", pod.uid()},
                          {"serviceAccountName", account.name()},
                          {"serviceAccountUID", account.uid()},
                          {"nodeName", node.name()},
                          {"nodeUID", node.uid()},
                          {"maxExpirationSeconds", value_in(source, "maxExpirationSeconds")},
                          {"stubPKCS10Request", codec::base64(key.request)},
                          {"unverifiedUserAnnotations", value_in(source, "userAnnotations")}};
  return {{"metadata", {{"name", name}, {"ownerReferences", json::array{owner}}}}, {"spec", spec}};
}

}  // namespace

void PodCertificates::add(const Object& pod) {
  const std::string uid(pod.uid());
  if (!identity_.on_disk() || has(uid) || !has_pem_sources(pod)) return;
  const json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  for (const json::value& volume : array_in(spec, "volumes")) {
    const json::array& all = array_in(object_in(volume, "projected"), "sources");
    for (size_t i = 0; i < all.size(); ++i) {
      const json::object &bundle = object_in(all[i], "clusterTrustBundle"),
                         &certificate = object_in(all[i], "podCertificate");
      if (bundle.empty() && certificate.empty()) continue;
      Source& source = pods_[uid][{string_in(volume, "name"), i}];
      source.pod = pod;
      source.volume = text_in(volume, "name");
      source.file = fmt::format("{}/.pem/{}.{}", identity_.volumes_dir(uid), source.volume, i);
      source.is_bundle = certificate.empty();
      source.spec = source.is_bundle ? bundle : certificate;
      if (const auto copy = known_.read_secret(source.file)) {
        source.refresh_at = leading_integer<int64_t>(*copy);
        source.content = copy->substr(copy->find('\n') + 1);
      }
    }
  }
  update_after({});
}

Result<PemSources> PodCertificates::contents(const std::string& uid) const {
  PemSources out;
  if (!has(uid)) return out;
  for (const auto& [key, source] : pods_.at(uid)) {
    if (source.content) {
      out[key] = *source.content;
    } else if (!source.trouble.empty()) {
      return Error(Code::kUnavailable, source.trouble);
    }
  }
  if (out.size() == pods_.at(uid).size()) return out;
  return Error(Code::kUnavailable, std::string(kAwaitsCertificates));
}

void PodCertificates::follow(std::unique_ptr<kit::Informer>& informer,
                             kit::InformerOptions options) {
  if (informer) return;
  informer = std::make_unique<kit::Informer>(ports_, client_, std::move(options));
  informer->on_change(
      [this, of_bundles = &informer == &bundles_](const kit::Informer::Change& change) {
        if (!change.before && !change.now) return;
        update_after({});
        if (!of_bundles) return;
        for (auto& [uid, sources] : pods_) {
          for (auto& [key, source] : sources) source.is_current = false;
        }
      });
  informer->on_synced([this] { update_after({}); });
  informer->start();
}

void PodCertificates::update_after(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] { update(); });
}

void PodCertificates::update() {
  if (pods_.empty()) {
    bundles_.reset();
    requests_.reset();
    return;
  }
  update_after(kCheckCertificatesEvery);
  for (auto& [uid, sources] : pods_) {
    for (auto& [key, source] : sources) {
      if (!source.is_bundle) {
        update_certificate(source);
        continue;
      }
      follow(bundles_, {.kind = &certificates_kind("clustertrustbundles")});
      if (bundles_->synced() && !std::exchange(source.is_current, true))
        set(source, trusted_certificates(source.spec, *bundles_));
    }
  }
}

// A refused or unanswered request is sent again after a controller or a person has deleted it.
void PodCertificates::update_certificate(Source& source) {
  const bool may_send = ports_.clock.now() >= source.retry_at;
  if (!source.order && may_send && ports_.clock.wall_seconds() >= source.refresh_at)
    return create_key(source);
  if (!source.order || !source.order->key) return;
  follow(requests_, {.kind = &certificates_kind("podcertificaterequests"),
                     .field_selector = "spec.nodeName=" + identity_.node,
                     .node = identity_.node});
  if (const Object request = requests_->find(source.pod.ns(), source.order->name))
    return take_answer(source, request);
  if (may_send) send_request(source);
}

void PodCertificates::create_key(Source& source) {
  source.order = std::make_unique<Order>();
  auto key = std::make_shared<Result<pki::PodKey>>(pki::PodKey());
  auto on_key = [this, &source, key] {
    constexpr size_t kMaxPrefix = 63, kDigits = 10;
    if (!*key) {
      source.retry_at = ports_.clock.now() + kCheckCertificatesEvery;
      source.order.reset();
      return set(source, key->error());
    }
    const std::string hash = pki::key_hash((*key)->pem);
    const std::string_view prefix = source.pod.name().substr(0, kMaxPrefix);
    source.order->name = fmt::format("{}-{}", prefix.substr(0, prefix.find('.')),
                                     hash.substr(hash.find(':') + 1, kDigits));
    source.order->key = **key;
    update_certificate(source);
  };
  ports_.workers.run(
      "pod keys",
      [key, type = string_in(source.spec, "keyType")] { *key = pki::make_pod_key(type); },
      source.order->lifetime.bind(on_key));
}

void PodCertificates::send_request(Source& source) {
  source.retry_at = ports_.clock.now() + kCheckCertificatesEvery;
  // Returns a callback that reports an error, or else calls `next`.
  auto then = [this, &source](const std::function<void(const Object&)>& next) {
    return source.order->lifetime.bind([this, &source, next](const Result<Object>& answer) {
      if (answer) return next(*answer);
      if (answer.error().code == Code::kAlreadyExists) return;
      set(source,
          Error(Code::kUnavailable, "can't request a certificate: " + answer.error().message));
    });
  };
  const std::string ns(source.pod.ns());
  auto with_account = [this, &source, ns, then](const Object& account) {
    auto with_node = [this, &source, ns, then, account](const Object& node) {
      const json::object request = certificate_request(source.pod, source.spec, source.order->name,
                                                       *source.order->key, account, node);
      client_.create(certificates_kind("podcertificaterequests"), ns, request, {},
                     then([](const Object&) {}));
    };
    client_.get({&schema::builtin_kind("", "nodes"), "", identity_.node}, then(with_node));
  };
  const std::string account = source.pod.field("spec.serviceAccountName").value_or("default");
  client_.get({&schema::builtin_kind("", "serviceaccounts"), ns, account}, then(with_account));
}

void PodCertificates::take_answer(Source& source, const Object& request) {
  constexpr size_t kMaxQuoted = 500;
  auto fail = [&](const std::string& what) {
    set(source, Error(Code::kUnavailable,
                      fmt::format("the request {} to the signer {} {:.{}}", request.name(),
                                  text_in(source.spec, "signerName"), what, kMaxQuoted)));
  };
  const auto* status = request.as<certificates::v1::PodCertificateRequest>()->status();
  if (!status || !status->conditions() || status->conditions()->size() == 0) {
    if (ports_.clock.now() >= source.retry_at) fail("has no answer");
    return;
  }
  const auto* answer = status->conditions()->Get(0);
  if (text_of(answer->type()) != "Issued") {
    return fail(fmt::format("is {} ({}): {}", text_of(answer->type()), text_of(answer->reason()),
                            text_of(answer->message())));
  }
  const std::string key = source.order->key->pem;
  const std::string chain =
      fmt::to_string(fmt::join(pki::blocks_of(text_of(status->certificate_chain())), ""));
  if (pki::key_hash(chain) != pki::key_hash(key)) return fail("has another key");
  source.refresh_at = status->begin_refresh_at().value_or(0);
  source.retry_at = ports_.clock.now() + kMinCertificateAge;
  source.order.reset();
  set(source, key + chain);
}

void PodCertificates::set(Source& source, const Result<std::string>& content) {
  const std::string uid(source.pod.uid());
  if (!content) {
    const std::string trouble = "volume \"" + source.volume + "\": " + content.error().message;
    if (std::exchange(source.trouble, trouble) == trouble) return;
    return on_change_(uid, source.content ? trouble + "; the old files stay" : "");
  }
  source.trouble.clear();
  if (source.content == *content) return;
  source.content = *content;
  const std::string copy = fmt::format("{}\n{}", source.refresh_at, *content);
  if (Status s = known_.write_secret(source.file, copy); !s)
    ports_.log.warn("pod " + uid + ": can't save its certificates: " + s.error().message);
  on_change_(uid, "");
}

}  // namespace kubus::kubelet
