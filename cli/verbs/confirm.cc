#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "cli/command/session.h"
#include "cli/guards/confirming.h"
#include "services/common/kinds/guards/guards.h"

namespace kubus::cli::verb_confirm {
namespace {

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
}

// Only the store knows which Guards are the caller's own.
Result<ObjectKey> own_waiting_guard(Session& session, const Invocation& call) {
  const std::string& ns = call.options.text("namespace");
  auto page = session.list_all(guards::kind(), call.options.given("namespace") ? ns : "", "", "");
  if (!page && page.error().code == Code::kForbidden)
    page = session.list_all(guards::kind(), ns, "", "");
  if (!page) return page.error();
  std::vector<ObjectKey> own;
  std::vector<std::string> commands;
  Error none(Code::kNotFound, "no Guard waits for a confirmation; `kubus get guards` lists them");
  for (const Object& guard : page->items) {
    if (!awaits_confirmation(guard)) continue;
    if (Status allowed = send_confirmation(session, guard.key(), true); !allowed) {
      none = allowed.error();
      continue;
    }
    own.push_back(guard.key());
    commands.push_back(fmt::format("  kubus confirm {} -n {}", guard.name(), guard.ns()));
  }
  if (own.empty()) return none;
  if (own.size() == 1) return own.front();
  return Error(Code::kBadRequest, fmt::format("several of your Guards wait; name one:\n{}",
                                              fmt::join(commands, "\n")));
}

Status run(const Invocation& call) {
  if (call.words.size() > 1) return Error(Code::kBadRequest, "name one Guard");
  auto session = open_session(call);
  if (!session) return session.error();
  Result<ObjectKey> guard =
      call.words.empty()
          ? own_waiting_guard(**session, call)
          : ObjectKey{&guards::kind(), call.options.text("namespace"), call.words[0]};
  if (!guard) return guard.error();
  if (guard->name.starts_with("guard/")) guard->name.erase(0, guard->name.find('/') + 1);
  if (Status s = send_confirmation(**session, *guard, false); !s) return s;
  fmt::print("guard/{} confirmed\n", guard->name);
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "confirm",
    .group = VerbGroup::kObjects,
    .summary = "Keep the changes of `kubus apply --confirm`",
    .usage = {"confirm [NAME] [options]"},
    .details =
        "Without a name, confirms your only waiting Guard. Only the user who applied the changes "
        "can confirm them, which shows that they still have access. With `--guard`, a bad verdict "
        "still reverts them.",
    .examples = {{"kubus confirm"}, {"kubus confirm apply-x7k2pq -n shop"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_confirm
