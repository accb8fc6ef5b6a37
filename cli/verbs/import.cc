#include <fmt/format.h>

#include "cli/import/steps.h"
#include "cli/objects/resources.h"
#include "schemas/lib/base/printable.h"

namespace kubus::cli::verb_import {
namespace {

void declare(Options* options) {
  options->text("kubeconfig", "FILE", "Kubeconfig of the old cluster");
  options->text("context", "NAME", "Context of the old cluster in that kubeconfig");
  add_file_options(options,
                   "Read a dump instead: a file or folder with the output of `kubectl get`, or -");
  options->flag("yes,y", "Import; without it only show the plan");
  options->flag("verbose,v", "Name every object in the plan");
  options->list("skip", "WHAT",
                "Leave out a resource, or an object as the plan names it. namespaces/NAME "
                "includes its content");
  options->list("node", "OLD=NEW", "Rename a node in volumes and workloads");
  options->flag("finish", "Start the workloads whose old Pods are gone");
  options->flag("stopped",
                "With --finish: the old cluster and its Pods are stopped for good, so it needn't "
                "answer");
  options->list("accept", "PATH",
                "With --finish: use this directory without checking it, even if it is empty");
}

Status finish(const Invocation& call, const moving::OldCluster& old) {
  Status valid =
      refuse_options(call, {"filename", "recursive", "kustomize", "skip", "node", "verbose"},
                     "can't be combined with --finish");
  if (!valid) return valid;
  auto session = open_session(call);
  if (!session) return session.error();
  const auto& accepted = call.options.list("accept");
  return moving::finish_import(
      **session, {old, call.options.flag("stopped"), {accepted.begin(), accepted.end()}});
}

Status run(const Invocation& call) {
  if (!call.words.empty())
    return Error(Code::kBadRequest, "name a dump with -f; `kubus image import` imports images");
  moving::ImportRequest request{
      .old = {call.options.text("kubeconfig"), call.options.text("context")},
      .files = files_of(call),
      .options = {.skipped = call.options.list("skip")},
      .names_all = call.options.flag("verbose"),
      .confirmed = call.options.flag("yes")};
  if (call.options.flag("finish")) return finish(call, request.old);
  if (Status s = refuse_options(call, {"stopped", "accept"}, "needs --finish"); !s) return s;
  if (request.files.empty() == request.old.kubeconfig.empty())
    return Error(Code::kBadRequest, "name the old cluster either with --kubeconfig or with -f");
  for (const std::string& pair : call.options.list("node")) {
    size_t equals = pair.find('=');
    if (equals == 0 || equals == std::string::npos || equals + 1 == pair.size())
      return Error(Code::kBadRequest,
                   fmt::format("--node takes OLD=NEW, not \"{}\"", printable(pair)));
    request.options.nodes[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  auto session = open_session(call);
  if (!session) return session.error();
  return moving::import_objects(**session, std::move(request));
}

}  // namespace

extern const Verb kVerb{
    .name = "import",
    .group = VerbGroup::kCluster,
    .summary = "Move the applications of a k3s or Kubernetes cluster to this one",
    .usage = {"import --kubeconfig FILE [--yes] [options]", "import -f FILE [--yes] [options]",
              "import --finish [options]"},
    .details =
        "It only reads the old cluster, and can be repeated. Workloads with claims arrive "
        "stopped, and CronJobs suspended, until `--finish` has seen that their old Pods are "
        "gone.",
    .examples = {{"kubus import --kubeconfig /etc/rancher/k3s/k3s.yaml", "the plan"},
                 {"kubus import --kubeconfig old.yaml --skip namespaces/test --yes"},
                 {"kubus import --finish"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_import
