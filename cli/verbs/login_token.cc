#include <boost/json.hpp>
#include <iostream>

#include "cli/command/verb.h"
#include "cli/login/saved_login.h"
#include "cli/output/safe_output.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/environment.h"
#include "services/common/net/remote/exec_plugin.h"

namespace kubus::cli::verb_login_token {
namespace {

Status run(const Invocation& call) {
  if (call.words.size() != 1) return Error(Code::kBadRequest, "usage: kubus login-token ID");
  auto saved = current_login(call.words.front());
  if (!saved && saved.error().code == Code::kUnavailable) {
    std::cerr << error_report(saved.error());
    call.exit_code = remote::kPluginRetryCode;
    return {};
  }
  if (!saved) return saved.error();
  boost::system::error_code ignored;
  std::string version = string_in(
      boost::json::parse(environment_value("KUBERNETES_EXEC_INFO"), ignored), "apiVersion");
  if (version.empty()) version = "client.authentication.k8s.io/v1";
  boost::json::object status{{"token", saved->tokens.id},
                             {"expirationTimestamp", codec::format_time(saved->renew_at)}};
  std::cout << boost::json::serialize(boost::json::object{
                   {"apiVersion", version}, {"kind", "ExecCredential"}, {"status", status}})
            << "\n";
  return {};
}

}  // namespace

// Kubeconfigs name this verb and its argument, so neither can change.
extern const Verb kVerb{
    .name = "login-token",
    .summary = "Print the token of a login, as the exec plugin of a kubeconfig",
    .usage = {"login-token ID"},
    .run = run,
};

}  // namespace kubus::cli::verb_login_token
