#include "agents/machine/join/membership.h"

#include <boost/json.hpp>
#include <filesystem>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/machine.h"
#include "services/common/os/addresses.h"
#include "services/common/os/files.h"
#include "services/common/pki/pki.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

constexpr int64_t kRenewNodeSeconds = int64_t{183} * 86400;  // before the certificate's end

Result<Object> patch_credential(Session& session, const std::string& node,
                                const json::object& patch) {
  return session.await<Object>([&](auto done) {
    session.client().merge_patch(credential_key(node), json::serialize(patch), {}, std::move(done));
  });
}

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

Status replace_pair(Session& session, const std::string& node) {
  const Layout& layout = session.layout();
  auto request = pki::make_request("system:node:" + node);
  if (!request) return request.error();
  auto certificate = certificate_at(
      patch_credential(session, node, {{"spec", {{"request", request->certificate_pem}}}}),
      "/status/certificate");
  if (!certificate) return certificate.error();
  if (Status s = write_file(layout.pki("next.key"), request->key_pem, kSecretMode); !s) return s;
  if (Status s = write_file(layout.pki("next.crt"), *certificate); !s) return s;
  return adopt_next_pair(layout);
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
  if (free_port(config.address, 0) == 0)
    return lost("this machine no longer has the address " + config.address);
  return {};
}

Result<bool> renew_membership(Session& session, const std::string& node) {
  const Layout& layout = session.layout();
  if (Status s = adopt_next_pair(layout); !s) return s.error();
  auto present = read_file(layout.pki("node.crt"));
  if (!present) return present.error();
  int64_t end = pki::end_of(*present);
  if (end > session.host().ports().clock.wall_seconds() + kRenewNodeSeconds) return false;
  auto ca = certificate_at(session.get({&schema::builtin_kind("", "configmaps"),
                                        token::kAuthorityNamespace, "kube-root-ca.crt"}),
                           "/data/ca.crt");
  if (!ca) return ca.error();
  if (!pki::is_signed_by(*present, *ca))
    return Error(Code::kConflict, "the cluster's CA has another key; this machine must join again");
  if (end >= pki::end_of(*ca))
    return Error(Code::kExpired,
                 "the CA expires as early; see `kubus status` on the control plane");
  if (Status s = write_file(layout.pki("ca.crt"), *ca); !s) return s.error();
  if (Status s = replace_pair(session, node); !s) return s.error();
  return true;
}

Status report_release(Session& session, const std::string& node, const std::string& digest) {
  json::object annotations{{token::kReleaseAnnotation, version()}};
  if (!digest.empty()) annotations[token::kProgramsAnnotation] = digest;
  auto answer = patch_credential(session, node, {{"metadata", {{"annotations", annotations}}}});
  return answer ? Status() : Status(answer.error());
}

}  // namespace kubus::machine
