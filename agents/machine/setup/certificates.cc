#include "agents/machine/setup/certificates.h"

#include <fcntl.h>
#include <unistd.h>

#include "agents/machine/setup/signing_keys.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/kubeconfig.h"
#include "agents/machine/state/revoked.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/guests/stand_in.h"

namespace kubus::machine {
namespace {

constexpr int64_t kRenewSeconds = int64_t{365} * 86400;  // before their end
// Clients verify the API's certificate by the CA. Copies of the kubeconfig contain the
// administrator's, which lasts as long as the CA.
constexpr int kServerDays = 2 * 365;

Result<pki::KeyPair> load_pair(const Layout& layout, const std::string& name) {
  auto certificate = read_file(layout.pki(name + ".crt"));
  if (!certificate) return certificate.error();
  auto key = read_file(layout.pki(name + ".key"));
  if (!key) return key.error();
  return pki::KeyPair{*std::move(certificate), *std::move(key)};
}

Result<pki::KeyPair> save_pair(const Layout& layout, const std::string& name,
                               Result<pki::KeyPair> made) {
  if (!made) return made;
  if (Status s = write_file(layout.pki(name + ".key"), made->key_pem, kSecretMode); !s)
    return s.error();
  made->certificate_pem += chain_of(layout, name);
  if (Status s = write_file(layout.pki(name + ".crt"), made->certificate_pem); !s) return s.error();
  return made;
}

// The supervisor, the process `users` and commands write certificates.
struct PkiLock : FileLock {
  explicit PkiLock(const Layout& layout) { take(layout.pki(""), O_RDONLY | O_DIRECTORY); }
};

// Gives a certificate of a new CA the chain of the rotation's phase. It may be from the store, or
// from the phase before.
Status update_chain(const Layout& layout, const SigningKey& rotated, const std::string& name,
                    const std::string& ca) {
  std::string file = layout.pki(name + ".crt"), present = read_or_empty(file);
  if (!is_being_replaced(layout, rotated) || !pki::is_signed_by(present, ca)) return {};
  std::string wanted = pki::first_block_of(present) + chain_of(layout, name);
  return wanted == present ? Status() : write_file(file, wanted);
}

// The key may be kept elsewhere: then it is empty. A CA without a certificate gets one for its key,
// so what it has signed stays valid.
Result<pki::KeyPair> authority(const ClusterConfig& config, const Layout& layout, int64_t now) {
  std::string key;
  if (exists(layout.pki("ca.key"))) {
    auto kept = read_file(layout.pki("ca.key"));
    if (!kept) return kept.error();
    key = *std::move(kept);
  }
  if (exists(layout.pki("ca.crt"))) {
    auto certificate = read_file(layout.pki("ca.crt"));
    if (!certificate) return certificate.error();
    return pki::KeyPair{*std::move(certificate), std::move(key)};
  }
  std::string name = "kubus-" + config.name;
  // A rotation has given the CA another name, by which its certificates refer to it.
  for (const char* file : {"admin.crt", "node.crt"}) {
    std::string issuer = pki::issuer_of(read_or_empty(layout.pki(file)));
    if (!key.empty() && pki::are_related(issuer, name)) name = issuer;
  }
  return save_pair(
      layout, "ca",
      key.empty() ? pki::make_authority(name, now) : pki::renew_authority(name, now, key));
}

// Certificates of other authorities than a replaced one are their administrators' business.
bool is_due(const std::string& certificate, const std::string& ca,
            const pki::CertificateRequest& request) {
  if (!pki::covers(certificate, request)) return true;
  if (!pki::names_issuer(certificate, ca))
    return pki::are_related(pki::issuer_of(certificate), pki::common_name_of(ca));
  // Earlier releases left out a common name of more than 64 characters.
  if (!pki::is_signed_by(certificate, ca) || pki::common_name_of(certificate).empty()) return true;
  int64_t end = pki::end_of(certificate);
  return end < request.now_unix_seconds + kRenewSeconds && end < pki::end_of(ca);
}

// `changed`: set if the pair is new. `outdated`: replaces it even if it isn't due.
Result<pki::KeyPair> pair(const Layout& layout, const pki::KeyPair& ca, const std::string& name,
                          const pki::CertificateRequest& request, bool* changed = nullptr,
                          bool outdated = false) {
  if (exists(layout.pki(name + ".crt"))) {
    auto known = load_pair(layout, name);
    if (!known || ca.key_pem.empty() ||
        !(outdated || is_due(known->certificate_pem, ca.certificate_pem, request)))
      return known;
  }
  if (ca.key_pem.empty())
    return Error(Code::kNotFound,
                 layout.pki("ca.key") + " is needed to create " + layout.pki(name + ".crt"));
  if (changed) *changed = true;
  return save_pair(layout, name, pki::issue(ca, request));
}

// The first address of a range, which is the ClusterIP of the Service default/kubernetes.
Result<std::string> first_address(const std::string& cidr) {
  auto range = ip::parse_cluster_ranges(cidr);
  if (!range) return Error(Code::kBadRequest, "\"" + cidr + "\" isn't an address range");
  return ip::text_of(range->v4.first + 1);
}

// The public key follows the private one. If either is missing, both are new.
Status prepare_signing_key(const Layout& layout) {
  if (is_being_replaced(layout, kAccountKey)) return {};
  if (exists(layout.pki("sa.pub")) && exists(layout.pki("sa.key"))) {
    auto key = read_file(layout.pki("sa.key"));
    if (!key) return key.error();
    auto wanted = pki::public_key_of(*key);
    if (!wanted) return Error(Code::kInvalid, layout.pki("sa.key") + ": " + wanted.error().message);
    if (read_or_empty(layout.pki("sa.pub")) == *wanted) return {};
    return write_file(layout.pki("sa.pub"), *wanted);
  }
  auto made = pki::make_signing_key();
  if (!made) return made.error();
  if (Status s = write_file(layout.pki("sa.key"), made->key_pem, kSecretMode); !s) return s;
  return write_file(layout.pki("sa.pub"), made->certificate_pem);
}

Result<pki::KeyPair> gateway_pair(const ClusterConfig& config, const Layout& layout,
                                  const pki::KeyPair& ca, const std::string& api_address,
                                  int64_t now) {
  auto service = first_address(config.service_cidr);
  if (!service) return service.error();
  std::vector<std::string> addresses{"127.0.0.1", config.listen, config.address, *service};
  if (!api_address.empty()) addresses.push_back(api_address);
  pki::CertificateRequest needed{
      .common_name = "kubus-gateway",
      .dns_names = {"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc",
                    "kubernetes.default.svc.cluster.local"},
      .ip_addresses = std::move(addresses),
      .server = true,
      .now_unix_seconds = now,
      .days = kServerDays};
  pki::CertificateRequest all = needed;
  if (validation::check_dns1123_subdomain(host_name()).empty())
    all.dns_names.push_back(host_name());
  for (const std::string& name : config.api_names)
    (ip::parse_address(name) ? all.ip_addresses : all.dns_names).push_back(name);
  auto present = load_pair(layout, "gateway");
  if (!present) return pair(layout, ca, "gateway", all);
  // A certificate that an administrator has put here stays without the further names.
  const std::string& pem = present->certificate_pem;
  if (!pki::names_issuer(pem, ca.certificate_pem) || pki::common_name_of(pem) != all.common_name) {
    if (!is_due(pem, ca.certificate_pem, needed)) return present;
  }
  size_t names = all.dns_names.size() + all.ip_addresses.size();
  return pair(layout, ca, "gateway", all, nullptr, pki::count_alternative_names(pem) != names);
}

// With it this machine speaks to others of the cluster.
Result<pki::KeyPair> node_pair(const ClusterConfig& config, const Layout& layout,
                               const pki::KeyPair& ca, int64_t now) {
  std::string node = config.node.empty() ? "control-plane" : config.node;
  return pair(layout, ca, "node",
              {.common_name = "system:node:" + node,
               .organizations = {"system:nodes"},
               .dns_names = {node},
               .ip_addresses = {config.address},
               .server = true,
               .client = true,
               .now_unix_seconds = now,
               .days = kServerDays});
}

// Routes have a CA of their own, because every node has a certificate of the cluster's. Each
// machine renews it by itself: its key stays.
Status update_route_pair(const ClusterConfig& config, const Layout& layout, int64_t now) {
  constexpr const char* kName = "kubus-routes";
  auto ca = exists(layout.pki("routes-ca.crt"))
                ? load_pair(layout, "routes-ca")
                : save_pair(layout, "routes-ca", pki::make_authority(kName, now));
  if (ca && pki::end_of(ca->certificate_pem) < now + kRenewSeconds)
    ca = save_pair(layout, "routes-ca", pki::renew_authority(kName, now, ca->key_pem));
  if (!ca) return ca.error();
  auto route = pair(layout, *ca, "route",
                    {.common_name = "kubus-route",
                     .ip_addresses = {config.address},
                     .server = true,
                     .client = true,
                     .now_unix_seconds = now});
  return route ? Status() : Status(route.error());
}

// Signs the certificate again if it was created while the clock was ahead. Its end stays, so
// nothing is lost if it is the present clock that is wrong. Returns whether it did.
Result<bool> backdate_file(const std::string& file, const pki::KeyPair& ca, int64_t now) {
  std::string present = read_or_empty(file);
  if (pki::start_of(present) <= now || !pki::is_signed_by(present, ca.certificate_pem))
    return false;
  auto valid = pki::backdate(present, ca.key_pem, now);
  if (!valid) return valid.error();
  std::vector<std::string> blocks = pki::blocks_of(present);
  for (size_t i = 1; i < blocks.size(); ++i) *valid += blocks[i];
  if (Status s = write_file(file, *valid); !s) return s.error();
  return true;
}

// Aggregated servers believe whoever has a certificate of this CA, so it isn't the cluster's, which
// signs users' requests. Its key follows from the key of tokens: all machines of the control plane
// have that one, and its holder can be any user already.
Status update_front_proxy_pair(const Layout& layout, int64_t now) {
  std::vector<std::string> keys = account_keys_of(layout);
  if (keys.empty()) return Error(Code::kNotFound, "cannot read " + layout.pki("sa.key"));
  auto ca = front_proxy_authority(keys.front(), now);
  if (!ca) return ca.error();
  if (keys.size() > 1) {
    auto other = front_proxy_authority(keys.back(), now);
    if (!other) return other.error();
    ca->certificate_pem += other->certificate_pem;
  }
  for (const char* name : {"front-proxy-ca.crt", "front-proxy.crt"}) {
    if (auto done = backdate_file(layout.pki(name), *ca, now); !done) return done.error();
  }
  std::string file = layout.pki("front-proxy-ca.crt"), present = read_or_empty(file);
  if (pki::key_hashes(present) == pki::key_hashes(ca->certificate_pem) &&
      pki::end_of(present) >= now + kRenewSeconds) {
    ca->certificate_pem = present;
  } else if (Status s = write_file(file, ca->certificate_pem); !s) {
    return s;
  }
  auto client =
      pair(layout, *ca, "front-proxy",
           {.common_name = "front-proxy-client", .now_unix_seconds = now, .days = kServerDays});
  if (!client) return client.error();
  return update_chain(layout, kAccountKey, "front-proxy", ca->certificate_pem);
}

// `changed`: set if the kubeconfig has one of the backdated certificates.
Status backdate_certificates(const Layout& layout, int64_t now, bool* changed) {
  constexpr std::pair<const char*, const char*> kIssuers[] = {
      {"ca", "ca"},           {"gateway", "ca"},          {"node", "ca"},        {"admin", "ca"},
      {"guest-client", "ca"}, {"routes-ca", "routes-ca"}, {"route", "routes-ca"}};
  for (auto [name, issuer] : kIssuers) {
    auto ca = load_pair(layout, issuer);
    if (!ca) continue;
    std::string file = layout.pki(std::string(name) + ".crt");
    auto done = backdate_file(file, *ca, now);
    if (!done) return done.error();
    *changed |= *done && (file == layout.pki("ca.crt") || file == layout.pki("admin.crt"));
  }
  return {};
}

// `only_new`: keeps the kubeconfig if the certificate stays, with what people have changed in it.
Status update(const ClusterConfig& config, const Layout& layout, int64_t now, bool only_new) {
  if (Status s = check_signing_keys(layout); !s) return s;
  if (Status s = install_rotated_keys(layout); !s) return s;
  bool is_new = false;
  if (Status s = backdate_certificates(layout, now, &is_new); !s) return s;
  auto ca = authority(config, layout, now);
  if (!ca) return ca.error();
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  if (Status s = *plane ? update_route_pair(config, layout, now) : Status(); !s) return s;
  std::string api_address = *plane ? (*plane)->api_address : "";
  auto gateway = gateway_pair(config, layout, *ca, api_address, now);
  if (!gateway) return gateway.error();
  // A cluster of an earlier version whose key is elsewhere can't have one.
  auto node = node_pair(config, layout, *ca, now);
  if (!node && node.error().code != Code::kNotFound) return node.error();
  auto client =
      pair(layout, *ca, "guest-client",
           {.common_name = guests::kStandInUser, .now_unix_seconds = now, .days = kServerDays});
  if (!client && client.error().code != Code::kNotFound) return client.error();
  for (const char* name : {"gateway", "node", "guest-client"}) {
    if (Status s = update_chain(layout, kAuthority, name, ca->certificate_pem); !s) return s;
  }
  auto revoked = read_revocations(layout);
  if (!revoked) return revoked.error();
  auto admin = pair(layout, *ca, "admin",
                    {.common_name = "kubus-admin",
                     .organizations = {"system:masters"},
                     .now_unix_seconds = now,
                     .issued_after = revoked->issued_until("kubus-admin")},
                    &is_new, covers_administrator(*revoked, layout));
  if (!admin) return admin.error();
  if (only_new && !is_new) return {};
  return write_file(
      layout.kubeconfig(),
      render_kubeconfig(config, layout, api_address.empty() ? config.listen : api_address,
                        ca->certificate_pem, *admin),
      kSecretMode);
}

}  // namespace

Status prepare_certificates(const ClusterConfig& config, const Layout& layout, int64_t now) {
  PkiLock lock(layout);
  if (Status s = update(config, layout, now, false); !s) return s;
  if (Status s = prepare_signing_key(layout); !s) return s;
  return update_front_proxy_pair(layout, now);
}

Status renew_certificates(const ClusterConfig& config, const Layout& layout, int64_t now) {
  PkiLock lock(layout);
  if (Status s = update(config, layout, now, true); !s) return s;
  return update_front_proxy_pair(layout, now);
}

std::string note_on_certificates(const Layout& layout, int64_t now) {
  auto ca = read_file(layout.pki("ca.crt")), gateway = read_file(layout.pki("gateway.crt"));
  auto ends = [now](const std::string& certificate) {
    int64_t end = pki::end_of(certificate);
    return (end < now ? " expired at " : " expires at ") + codec::format_time(end);
  };
  for (const char* name : {"ca.crt", "gateway.crt", "admin.crt"}) {
    int64_t start = pki::start_of(read_or_empty(layout.pki(name)));
    if (start > now)
      return "pki/" + std::string(name) + " isn't valid before " + codec::format_time(start) +
             "; if this machine's clock is right, run `kubus up --restart`" +
             (exists(layout.pki("ca.key")) ? "" : " with pki/ca.key in place");
  }
  if (auto revoked = read_revocations(layout);
      revoked && !exists(layout.pki("ca.key")) && covers_administrator(*revoked, layout))
    return "the administrator's certificate is revoked; for a new kubeconfig, put back pki/ca.key "
           "and run `kubus up --restart`";
  if (ca && pki::end_of(*ca) < now + kRenewSeconds)
    return "the cluster's CA" + ends(*ca) +
           "; to renew it, delete pki/ca.crt and run `kubus up --restart`";
  bool renewed =
      exists(layout.pki("ca.key")) || !ca || !gateway || !pki::names_issuer(*gateway, *ca);
  if (renewed || pki::end_of(*gateway) >= now + kRenewSeconds) return "";
  return "the API's certificate" + ends(*gateway) +
         "; to renew it, put back pki/ca.key and run `kubus up --restart`";
}

}  // namespace kubus::machine
