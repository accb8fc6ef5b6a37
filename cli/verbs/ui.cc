#include <fmt/format.h>

#include <filesystem>

#include "agents/machine/interface/private_replay.h"
#include "cli/command/remote.h"
#include "cli/ui/serving.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::verb_ui {
namespace {

void declare(Options* options) {
  constexpr int kMaxPort = 65535;
  options->text("namespace,n", "NAME", "Namespace to show first (default: all)");
  options->number("port", "PORT", "Port on 127.0.0.1 (default: any free one)").range(0, kMaxPort);
  options->flag("no-open", "Only print the link, and open no browser");
}

// A gateway of its own serves the file, so every route is the cluster's.
Status serve_file(const Invocation& call) {
  const std::string& file = call.options.text("file");
  auto replay = PrivateReplay::start({.file = file, .api = "127.0.0.1:0", .standing = true});
  if (!replay) return replay.error();
  auto session = Session::open((*replay)->layout());
  if (!session) return session.error();
  auto context = remote::read_context({(*replay)->layout().kubeconfig()}, "");
  if (!context) return context.error();
  auto check = [&]() -> Status {
    const ChildProcess* ended = (*replay)->ended();
    if (ended == nullptr) return {};
    return Error(Code::kUnavailable,
                 printable(fmt::format("{} ended with status {}; its last message: {}",
                                       ended->name(), ended->exit_code(), ended->last_error())));
  };
  return serve_ui(call, **session,
                  {"file", std::filesystem::path(file).filename(), *std::move(context), check});
}

Status run(const Invocation& call) {
  if (!call.words.empty()) return Error(Code::kBadRequest, "`kubus ui` takes only options");
  if (call.options.has("file")) return serve_file(call);
  auto session = open_session(call);
  if (!session) return session.error();
  auto context = call.remote != nullptr
                     ? Result<remote::Context>(call.remote->context)
                     : remote::read_context({(*session)->layout().kubeconfig()}, "");
  if (!context) return context.error();
  return serve_ui(call, **session, {"local", "", *std::move(context), nullptr});
}

}  // namespace

extern const Verb kVerb{
    .name = "ui",
    .group = VerbGroup::kHistory,
    .summary = "Open the dashboard in a browser",
    .usage = {"ui [options]"},
    .details =
        "Serves the dashboard on 127.0.0.1 until you press Ctrl-C. It acts with your own "
        "permissions. The printed link logs one browser in; press Enter for another link. Over "
        "SSH, the command also prints how to forward the port.\n\n"
        "With --file it shows an export and needs no cluster. Nothing can be changed. Logs and "
        "usage need `kubus export --with-logs`.\n\n"
        "The variable BROWSER names the program to open, in place of xdg-open.",
    .examples = {{"kubus ui"},
                 {"kubus ui --kubeconfig ann.yaml -n shop"},
                 {"kubus ui --file incident.kubus"},
                 {"kubus ui --port 7480 --no-open"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_ui
