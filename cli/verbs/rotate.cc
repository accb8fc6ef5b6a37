#include <fmt/format.h>

#include "agents/machine/rotation/procedure.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/supervisor/supervisor.h"
#include "cli/command/session.h"

namespace kubus::cli::verb_rotate {
namespace {

void declare(Options* options) {
  options->flag("yes", "drop-old: drop it; without this, only list what would break");
  options->flag("now", "drop-old: don't wait a minute for Pods to read their new tokens");
  add_timeout_option(options, "1m");
}

Status show(const Layout& layout) {
  for (const machine::SigningKey* key : machine::kSigningKeys)
    fmt::print("{:<20} {}\n", key->word, machine::hash_of_signer(layout, *key));
  for (const Finding& open : machine::open_rotations(layout))
    fmt::print("{}; {}\n", open.what, open.remedy);
  return {};
}

Status run(const Invocation& call) {
  const std::vector<std::string>& words = call.words;
  bool drops = !words.empty() && words[0] == "drop-old";
  const machine::SigningKey* key =
      words.size() == (drops ? 2U : 1U) ? machine::find_signing_key(words.back()) : nullptr;
  if (key == nullptr && !words.empty())
    return Error(Code::kBadRequest, "usage: kubus rotate [drop-old] ca|service-account-key");
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  machine::RotationOptions options{*timeout, call.options.flag("yes"), call.options.flag("now")};
  if (!drops && (options.confirmed || options.at_once))
    return Error(Code::kBadRequest, "--yes and --now belong to `kubus rotate drop-old`");
  auto session = open_session(call);
  if (!session) return session.error();
  const Layout& layout = (*session)->layout();
  if (key == nullptr) return show(layout);
  if (Status s = take_lock(layout.run() + "/rotation.lock"); !s) {
    return s.error().code != Code::kConflict
               ? s
               : Error(Code::kConflict, "another `kubus rotate` is running");
  }
  return (drops ? machine::drop_old_key : machine::rotate_key)(**session, *key, options);
}

}  // namespace

extern const Verb kVerb{
    .name = "rotate",
    .group = VerbGroup::kCluster,
    .summary = "Replace the CA or the key of service accounts, while the cluster runs",
    .usage = {"rotate", "rotate ca|service-account-key",
              "rotate drop-old ca|service-account-key [--yes] [--now]"},
    .details =
        "Run it on any machine of the control plane. The old key stays accepted until `drop-old`, "
        "which first lists what would break. After an interruption, run the same command again. "
        "Without arguments it shows the hashes of the keys, and the rotations that are under way. "
        "`--timeout` applies to each step.",
    .examples = {{"kubus rotate ca"},
                 {"kubus rotate drop-old ca", "lists what would break"},
                 {"kubus rotate drop-old ca --yes"},
                 {"kubus rotate service-account-key"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_rotate
