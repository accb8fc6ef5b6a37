#include "agents/machine/join/membership.h"

#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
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

void replace_pair(kit::Client& client, Disk& disk, const Layout& layout, const std::string& node,
                  const kit::Client::Done<bool>& done) {
  auto request = pki::make_request("system:node:" + node);
  if (!request) return done(request.error());
  auto on_signed = [&disk, layout, key = request->key_pem, done](const Result<Object>& answer) {
    auto certificate = certificate_at(answer, "/status/certificate");
    if (!certificate) return done(certificate.error());
    Status s = disk.write(layout.pki("next.key"), key, kSecretMode);
    if (s) s = disk.write(layout.pki("next.crt"), *certificate, kCertificateMode);
    if (s) s = adopt_next_pair(layout);
    done(s ? Result<bool>(true) : s.error());
  };
  json::object patch{{"spec", {{"request", request->certificate_pem}}}};
  client.merge_patch(credential_key(node), json::serialize(patch), {}, on_signed);
}

Status adopt_authority(Disk& disk, const Layout& layout, const std::string& present,
                       const Result<Object>& answer) {
  auto ca = certificate_at(answer, "/data/ca.crt");
  if (!ca) return ca.error();
  if (!pki::is_signed_by(present, *ca))
    return Error(Code::kConflict, "the cluster's CA has another key; this machine must join again");
  if (pki::end_of(present) >= pki::end_of(*ca))
    return Error(Code::kExpired,
                 "the CA expires as early; see `kubus status` on the control plane");
  return disk.write(layout.pki("ca.crt"), *ca, kCertificateMode);
}

}  // namespace

Result<std::unique_ptr<Session>> open_as_node(const Layout& layout, const ClusterConfig& config) {
  return Session::open(layout, "kubelet:" + config.node);
}

ObjectKey credential_key(const std::string& node) {
  return {&schema::builtin_kind("kubus.io", "nodecredentials"), "", node};
}

Status check_membership(const Layout& layout, const ClusterConfig& config, int64_t now) {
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
  if (!pki::covers(*certificate, {.ip_addresses = {config.address}}))
    return lost("this machine joined with another address than " + config.address);
  if (!config.behind_nat && free_port(config.address, 0) == 0)
    return lost("this machine no longer has the address " + config.address);
  return {};
}

void renew_membership(kit::Client& client, Disk& disk, const Layout& layout,
                      const std::string& node, int64_t now, const kit::Client::Done<bool>& done) {
  if (Status s = adopt_next_pair(layout); !s) return done(s.error());
  auto present = read_file(layout.pki("node.crt"));
  if (!present) return done(present.error());
  if (pki::end_of(*present) > now + kRenewNodeSeconds) return done(false);
  client.get(
      {&schema::builtin_kind("", "configmaps"), token::kAuthorityNamespace, "kube-root-ca.crt"},
      [=, &client, &disk](const Result<Object>& answer) {
        if (Status s = adopt_authority(disk, layout, *present, answer); !s) return done(s.error());
        replace_pair(client, disk, layout, node, done);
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
