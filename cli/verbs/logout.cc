#include <fmt/format.h>

#include <iostream>

#include "cli/command/verb.h"
#include "cli/login/login_entry.h"
#include "cli/login/saved_login.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::verb_logout {
namespace {

void declare(Options* options) {
  options->text("kubeconfig", "FILE", "File to read (default: $KUBECONFIG, else ~/.kube/config)");
  options->text("context", "NAME", "Context to log out of (default: the current one)");
}

Status run(const Invocation& call) {
  if (!call.words.empty())
    return Error(Code::kBadRequest, "`kubus logout` takes no URL; name the login with --context");
  auto entry = find_login_entry(login_kubeconfigs(call.options.text("kubeconfig")),
                                call.options.text("context"), "");
  if (!entry) return entry.error();
  auto ended = end_login(entry->id);
  if (!ended) return ended.error();
  std::cout << (ended->had_tokens ? "logged out of " : "you weren't logged in to ")
            << printable(entry->server) << "\n";
  if (!ended->revoked) {
    std::cerr << fmt::format("Warning: the refresh token is deleted here, but not revoked: {}\n",
                             ended->revoked.error().message);
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "logout",
    .group = VerbGroup::kCluster,
    .summary = "End a login of `kubus login`",
    .usage = {"logout [options]"},
    .details =
        "Deletes the tokens on this machine, and asks the provider to revoke the refresh token. "
        "The "
        "context stays in the kubeconfig, so `kubus login` logs in again.",
    .examples = {{"kubus logout"}, {"kubus logout --context staging"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_logout
