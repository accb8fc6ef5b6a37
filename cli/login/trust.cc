#include "cli/login/trust.h"

#include <fmt/format.h>

#include <utility>

#include "cli/login/calls.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/ca_hash.h"

namespace kubus::cli {
namespace {

using Trust = FirstContact::Trust;

constexpr char kNameHint[] =
    "\n  Its certificate must name this address; `kubus up --api-name` adds one.";

// Returns the authority that the server sends with its certificate; "" if it sends none. The
// handshake then fails.
Result<std::string> offered_authority(const login::Call& call) {
  std::string offered;
  http::DownloadOptions options;
  options.trusts = [&](const std::string& sent) {
    offered = sent;
    return false;
  };
  auto answer = send_call(call, std::move(options));
  if (!offered.empty() || answer) return offered;
  if (answer.error().code == Code::kTimeout) return answer.error();
  // A client that checks nothing tells a server that is away from one that sends no authority.
  options = {};
  options.authority = http::DownloadOptions::Authority::kAny;
  if (auto any = send_call(call, std::move(options)); !any) return any.error();
  return offered;
}

Result<std::string> authority_in_file(const std::string& file) {
  auto text = read_file(file, Code::kBadRequest);
  if (text && (pki::ca_hash(*text).empty() || text->find("PRIVATE KEY") != std::string::npos))
    return Error(Code::kBadRequest, "--ca-file takes certificates in PEM, without a key: " + file);
  return text;
}

Result<std::string> authority_with_hash(const login::Call& call, const std::string& hash) {
  constexpr std::string_view kPrefix = "sha256:";
  constexpr size_t kDigits = 64;
  if (!hash.starts_with(kPrefix) || !is_hex(std::string_view(hash).substr(kPrefix.size()), kDigits))
    return Error(Code::kBadRequest, "--ca-hash takes sha256: and 64 digits, as in `kubus status`");
  auto offered = offered_authority(call);
  if (!offered || pki::ca_hash(*offered) == hash) return offered;
  return Error(
      Code::kUnauthorized,
      offered->empty()
          ? "the server doesn't send its certificate authority; use --ca-file, or neither "
            "option for a public authority"
          : "the server has another certificate authority; check the address and --ca-hash");
}

// Without an option. Returns the cluster's answer.
Result<http::ClientAnswer> ask_without_option(const login::Call& call, const TrustOptions& options,
                                              FirstContact* out) {
  out->trust = options.has_logged_in ? Trust::kKnown : Trust::kSystem;
  out->authority_pem = options.known_pem;
  auto answer = send_call(call, trusting(out->authority_pem));
  if (answer || answer.error().code == Code::kTimeout) return answer;
  auto offered = offered_authority(call);
  if (!offered) return offered.error();
  if (offered->empty()) {
    answer.error().message += "\n  Name the authority of its certificate with --ca-file.";
    return answer;
  }
  answer = send_call(call, trusting(*offered));
  if (!answer) answer.error().message += kNameHint;
  if (answer && options.has_logged_in) {
    return Error(Code::kUnauthorized,
                 "the server's certificate authority isn't that of your last login\n  Either the "
                 "cluster has replaced it, or somebody intercepts the connection.\n  Ask an "
                 "administrator for the hash in `kubus status`, and add --ca-hash HASH.");
  }
  out->trust = Trust::kUnconfirmed;
  out->authority_pem = *offered;
  return answer;
}

}  // namespace

Result<FirstContact> contact_cluster(const std::string& server, const TrustOptions& options) {
  constexpr int kOk = 200;
  login::Call call{server + login::kProvidersPath};
  FirstContact out;
  bool given = !options.ca_file.empty() || !options.ca_hash.empty();
  if (given) {
    auto authority = options.ca_file.empty() ? authority_with_hash(call, options.ca_hash)
                                             : authority_in_file(options.ca_file);
    if (!authority) return authority.error();
    out = {Trust::kGiven, *std::move(authority), {}};
  }
  auto answer = given ? send_call(call, trusting(out.authority_pem))
                      : ask_without_option(call, options, &out);
  if (!answer && !options.ca_hash.empty()) answer.error().message += kNameHint;
  if (!answer) return answer.error();
  if (answer->status != kOk) {
    return Error(
        Code::kUnavailable,
        fmt::format("{} answers with status {}: it isn't a Kubus cluster, or runs a release "
                    "without single sign-on",
                    call.url, answer->status));
  }
  auto providers = login::read_providers(answer->body);
  if (!providers)
    return Error(Code::kUnavailable, fmt::format("{}: {}", server, providers.error().message));
  if (providers->empty()) {
    return Error(Code::kUnavailable,
                 server +
                     " has no provider for logins\n  An administrator can add one with `kubus up "
                     "--oidc-issuer-url`, or give you a kubeconfig from `kubus user create`.");
  }
  out.providers = *std::move(providers);
  return out;
}

}  // namespace kubus::cli
