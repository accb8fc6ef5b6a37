#include <fmt/format.h>

#include "agents/machine/interface/commands.h"
#include "agents/machine/rotation/procedure.h"
#include "agents/machine/rotation/steps.h"
#include "agents/machine/supervisor/supervisor.h"

namespace kubus::machine::commands {
namespace verb_rotate {
namespace {

Status show(const Layout& layout) {
  for (const machine::SigningKey* key : machine::kSigningKeys)
    fmt::print("{:<20} {}\n", key->word, machine::hash_of_signer(layout, *key));
  for (const Finding& open : machine::open_rotations(layout))
    fmt::print("{}; {}\n", open.what, open.remedy);
  return {};
}

Status run(const Command& call) {
  const std::vector<std::string>& words = call.words;
  bool drops = !words.empty() && words[0] == "drop-old";
  const machine::SigningKey* key =
      words.size() == (drops ? 2U : 1U) ? machine::find_signing_key(words.back()) : nullptr;
  if (key == nullptr && !words.empty())
    return Error(Code::kBadRequest, "usage: kubus rotate [drop-old] ca|service-account-key");
  auto timeout = timeout_in(call.options);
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
}  // namespace verb_rotate

Status run_rotate(const Command& call) {
  return verb_rotate::run(call);
}

}  // namespace kubus::machine::commands
