#include <cstdio>

#include "agents/machine/interface/local_cluster.h"
#include "cli/command/verb.h"

namespace kubus::cli::verb_doctor {
namespace {

Status run(const Invocation& call) {
  if (!call.words.empty()) return Error(Code::kBadRequest, "`kubus doctor` takes no arguments");
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  DoctorReport report = examine(layout, *config);
  std::fputs(report.text.c_str(), stdout);
  call.exit_code = report.problems == 0 ? 0 : 1;
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "doctor",
    .group = VerbGroup::kCluster,
    .summary = "Check the cluster, and name a remedy for each problem",
    .usage = {"doctor"},
    .details =
        "Checks this machine's processes and their answers, kernel, disk, volumes and "
        "certificates, and "
        "connects from its Pods to other Pods, Services, DNS and the API. On the control plane it "
        "also checks backups, the control plane and writes without end, and reports the problems "
        "that `kubus why` explains. Changes "
        "nothing. The exit code is 1 if there is a problem; warnings don't count.",
    .examples = {{"kubus doctor"}},
    .run = run,
};

}  // namespace kubus::cli::verb_doctor
