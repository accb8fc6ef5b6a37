#include "agents/machine/join/membership.h"

#include <boost/json.hpp>
#include <filesystem>

#include "agents/machine/join/holder.h"
#include "agents/machine/join/https.h"
#include "agents/machine/state/control_plane.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

constexpr int64_t kRenewNodeSeconds = int64_t{183} * 86400;  // before the certificate's end
constexpr int kCertificateMode = 0644;

Result<std::string> certificate_at(const Result<Object>& answer, const char* pointer) {
  if (!answer) return answer.error();
  json::value all = *answer ? codec::to_value(answer->kind(), answer->bytes()) : json::value();
  boost::system::error_code code;
  const json::value* found = all.find_pointer(pointer, code);
  std::string pem = found && found->is_string() ? std::string(found->get_string()) : "";
  if (pki::end_of(pem) == 0) return Error(Code::kInternal, "the cluster sent no certificate");
  return pem;
}

// A new pair is complete on disk before it replaces the old one, so this can resume after a crash.
Status adopt_next_pair(const Layout& layout) {
  if (!exists(layout.pki("next.crt"))) return {};
  std::error_code code;
  if (exists(layout.pki("next.key")))
    std::filesystem::rename(layout.pki("next.key"), layout.pki("node.key"), code);
  if (!code) std::filesystem::rename(layout.pki("next.crt"), layout.pki("node.crt"), code);
  if (!code) return {};
  return Error(Code::kInternal, "cannot replace " + layout.pki("node.crt") + ": " + code.message());
}

// Returns the certificate, followed by the cross certificate if that leads to a trusted CA.
std::string with_chain(const std::string& certificate, const Object& map, const std::string& cas) {
  std::string own = pki::first_block_of(certificate);
  std::string cross = pki::first_block_of(map.annotation(token::kCrossCertificate).value_or(""));
  bool links = pki::is_signed_by(own, cross) && pki::is_signed_by_any(cross, cas);
  return links ? own + cross : own;
}

void replace_pair(kit::Client& client, Disk& disk, const Layout& layout, const std::string& node,
                  const std::function<std::string(const std::string&)>& chained,
                  const std::string& new_address, const kit::Client::Done<bool>& done) {
  auto request = pki::make_request("system:node:" + node);
  if (!request) return done(request.error());
  auto on_signed = [&disk, layout, key = request->key_pem, chained,
                    done](const Result<Object>& answer) {
    auto certificate = certificate_at(answer, "/status/certificate");
    if (!certificate) return done(certificate.error());
    Status s = disk.write(layout.pki("next.key"), key, kSecretMode);
    if (s) s = disk.write(layout.pki("next.crt"), chained(*certificate), kCertificateMode);
    if (s) s = adopt_next_pair(layout);
    done(s ? Result<bool>(true) : s.error());
  };
  json::object patch{{"spec", {{"request", request->certificate_pem}}}};
  if (!new_address.empty()) patch["spec"].as_object()["address"] = new_address;
  client.merge_patch(credential_key(node), json::serialize(patch), {}, on_signed);
}

// Takes the published CAs if they have changed. Returns whether the node needs a new certificate.
Result<bool> adopt_authorities(Disk& disk, const Layout& layout, const std::string& present,
                               const std::string& cas, int64_t now) {
  std::string known = read_or_empty(layout.pki("ca.crt"));
  if (!pki::share_a_key(known, cas) && !pki::is_signed_by_any(present, cas))
    return Error(Code::kConflict, "the cluster's CA has another key; this machine must join again");
  bool ends = pki::end_of(present) <= now + kRenewNodeSeconds;
  if (ends ? known != cas : pki::key_hashes(known) != pki::key_hashes(cas)) {
    if (Status s = disk.write(layout.pki("ca.crt"), cas, kCertificateMode); !s) return s.error();
  }
  if (!pki::is_signed_by(present, cas)) return true;
  if (ends && pki::end_of(present) >= pki::end_of(cas))
    return Error(Code::kExpired,
                 "the CA expires as early; see `kubus status` on the control plane");
  return ends;
}

}  // namespace

Result<std::unique_ptr<Session>> open_as_node(const Layout& layout, const ClusterConfig& config) {
  return Session::open(layout, "kubelet:" + config.node);
}

ObjectKey credential_key(const std::string& node) {
  return {&schema::builtin_kind("kubus.io", "nodecredentials"), "", node};
}

Status check_membership(const Layout& layout, const ClusterConfig& config, int64_t now) {
  if (Status s = check_not_refused(layout, config); !s) return s;
  auto lost = [&](const std::string& why) {
    return Error(Code::kForbidden, why + ". To join again, run `kubus node remove " + config.node +
                                       " --lost` and `kubus token create` on the control plane");
  };
  auto certificate = read_file(layout.pki("node.crt"));
  if (!certificate) return lost(certificate.error().message);
  if (int64_t end = pki::end_of(*certificate); end < now) {
    return lost("this machine's certificate expired at " + codec::format_time(end) +
                "; its clock shows " + codec::format_time(now));
  }
  bool covers = pki::covers(*certificate, {.ip_addresses = {config.address}});
  if (config.behind_nat)
    return covers ? Status()
                  : lost("this machine joined with another address than " + config.address);
  if (covers && free_port(config.address, 0) != 0) return {};
  return Error(Code::kUnavailable, "this machine no longer has the address " + config.address +
                                       ". Run `kubus up --restart" +
                                       (config.fixed_address ? " --address ADDRESS" : "") +
                                       "` when it has its new one");
}

Status take_address(const Layout& layout, const ClusterConfig& config, int64_t now) {
  std::string certificate = read_or_empty(layout.pki("node.crt"));
  // check_membership() has the remedy for a certificate that can't be renewed.
  if (pki::end_of(certificate) < now ||
      pki::covers(certificate, {.ip_addresses = {config.address}}))
    return {};
  auto session = open_as_node(layout, config);
  auto renewed = !session ? session.error() : (*session)->await<bool>([&](const auto& done) {
    renew_membership((*session)->client(), real_disk(), layout, config.node, now, done,
                     config.address);
  });
  if (renewed) return {};
  return Error(renewed.error().code, "the node can't take the address " + config.address + ": " +
                                         renewed.error().message);
}

Status check_authority(const Layout& layout, const ClusterConfig& config) {
  std::string shown, known = read_or_empty(layout.pki("ca.crt"));
  auto note = [&shown](const std::string& authority) {
    shown = authority;
    return false;
  };
  std::vector<std::string> servers{config.server};
  if (auto list = read_machine_list(layout)) {
    for (const PlaneMachine& machine : list->machines) {
      std::string server = machine.address + ":" + std::to_string(config.api_port);
      if (server != config.server) servers.push_back(std::move(server));
    }
  }
  for (const std::string& server : servers) {
    (void)request_https({.max_silence = std::chrono::seconds(1), .trusts = note}, server, "/livez");
    if (!shown.empty()) break;
  }
  if (shown.empty() || pki::share_a_key(known, shown) ||
      !pki::are_related(pki::common_name_of(known), pki::common_name_of(shown)))
    return {};
  return Error(Code::kForbidden,
               "the cluster's CA was replaced while this machine was away. Copy pki/ca.crt from a "
               "machine of the control plane to " +
                   layout.pki("ca.crt") + "; the running agents then connect by themselves");
}

ObjectKey authority_map() {
  return {&schema::builtin_kind("", "configmaps"), token::kAuthorityNamespace, "kube-root-ca.crt"};
}

void renew_membership(kit::Client& client, Disk& disk, const Layout& layout,
                      const std::string& node, int64_t now, const kit::Client::Done<bool>& done,
                      const std::string& new_address) {
  if (Status s = adopt_next_pair(layout); !s) return done(s.error());
  auto present = read_file(layout.pki("node.crt"));
  if (!present) return done(present.error());
  client.get(authority_map(), [=, &client, &disk](const Result<Object>& answer) {
    auto cas = certificate_at(answer, "/data/ca.crt");
    auto is_due = cas ? adopt_authorities(disk, layout, *present, *cas, now) : cas.error();
    if (!is_due) return done(is_due.error());
    auto chained = [map = *answer, cas = *cas](const std::string& certificate) {
      return with_chain(certificate, map, cas);
    };
    if (*is_due || !new_address.empty())
      return replace_pair(client, disk, layout, node, chained, new_address, done);
    std::string wanted = chained(*present);
    Status s = wanted == *present ? Status()
                                  : disk.write(layout.pki("node.crt"), wanted, kCertificateMode);
    done(s ? Result<bool>(false) : s.error());
  });
}

void report_release(kit::Client& client, const std::string& node, const std::string& digest,
                    kit::Client::Done<Object> done) {
  json::object annotations{{token::kReleaseAnnotation, version()}};
  if (!digest.empty()) annotations[token::kProgramsAnnotation] = digest;
  json::object patch{{"metadata", {{"annotations", annotations}}}};
  client.merge_patch(credential_key(node), json::serialize(patch), {}, std::move(done));
}

}  // namespace kubus::machine
