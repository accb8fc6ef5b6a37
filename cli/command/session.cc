#include "cli/command/session.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/interface/private_replay.h"
#include "cli/command/remote.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/schema/late_kinds.h"

namespace kubus::cli {

Result<std::unique_ptr<Session>> open_session(const Invocation& call) {
  if (call.cluster_kinds != nullptr && call.cluster_kinds->session)
    return std::move(call.cluster_kinds->session);
  auto session =
      call.remote != nullptr ? open_remote_session(call.remote) : open_machine_session(call);
  if (session) (*session)->ask_for_kinds();
  return session;
}

const schema::Registry& cluster_kinds(const Invocation& call) {
  ClusterKinds* known = call.cluster_kinds;
  if (known == nullptr) return call.kinds;
  if (known->kinds) return *known->kinds;
  auto session = open_session(call);
  known->kinds = std::make_unique<schema::Registry>(session ? (*session)->kinds() : call.kinds);
  if (session) known->session = *std::move(session);
  return *known->kinds;
}

const schema::Registry& kinds_for(const Invocation& call, std::string_view word) {
  const schema::KindInfo* builtin = call.kinds.by_user_word(word);
  // A definition can take over a kind whose table has a body.
  bool certain =
      builtin != nullptr && builtin->type->body == 0 && !schema::yields_to_custom_kinds(*builtin);
  return certain ? call.kinds : cluster_kinds(call);
}

Status check_on_machine(const Invocation& call) {
  if (call.remote == nullptr || !call.remote->given) return {};
  return Error(Code::kBadRequest,
               "this command works on the machine where it runs and takes no --kubeconfig, "
               "--context or --server; run it on a machine of the cluster");
}

Result<std::unique_ptr<Session>> open_machine_session(const Invocation& call) {
  if (Status s = check_on_machine(call); !s) return s.error();
  if (call.options.has("file")) {
    auto file = PrivateReplay::start({.file = call.options.text("file"), .standing = true});
    if (!file) return file.error();
    auto session = Session::open((*file)->layout());
    std::shared_ptr<PrivateReplay> replay = *std::move(file);
    if (session) (*session)->set_time([replay] { return replay->time_ns(); });
    return session;
  }
  return open_running(layout_of(call.options.text("state")));
}

void add_timeout_option(Options* options, const char* fallback) {
  options->text("timeout", "TIME", "Longest time to wait, as in 30s or 5m; 0: no limit", fallback);
}

Result<std::optional<bus::Duration>> timeout_of(const Invocation& call) {
  return timeout_in(call.options);
}

}  // namespace kubus::cli
