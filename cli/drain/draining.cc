#include "cli/drain/draining.h"

#include <fmt/format.h>

#include <cstdio>

#include "cli/drain/moving.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/printable.h"
#include "services/common/kinds/pods/eviction.h"

namespace kubus::cli {
namespace {

// Returns the Pods to evict, or the reasons why none is evicted.
Result<std::vector<Object>> to_evict(Session& session, const std::string& node,
                                     const OptionValues& options) {
  const auto& kind = schema::builtin_kind("", "pods");
  auto page = session.list_all(kind, "", options.text("pod-selector"), "spec.nodeName=" + node);
  if (!page) return page.error();
  using Action = pods::DrainDecision::Action;
  pods::DrainRules rules{options.flag("ignore-daemonsets"), options.flag("force"),
                         options.flag("delete-emptydir-data")};
  std::vector<Object> out;
  Error refused(Code::kConflict, "node/" + node + " can't be drained:");
  for (const Object& pod : page->items) {
    std::string name = std::string(pod.ns()) + "/" + std::string(pod.name());
    auto [action, why] = pods::decide_drain(pod, rules);
    if (action == Action::kEvict) out.push_back(pod);
    if (action == Action::kKeep && !why.empty())
      std::printf("pod %s keeps running\n", name.c_str());
    if (action == Action::kRefuse)
      refused.causes.push_back({"", fmt::format("{} {}", name, why), ""});
  }
  if (refused.causes.empty()) return out;
  for (const Cause& c : refused.causes) refused.message += "\n  " + c.message;
  refused.causes.clear();
  return refused;
}

// Retries while a disruption budget refuses the eviction.
Status evict(Session& session, const Object& pod, int64_t grace, const Deadline& deadline) {
  while (true) {
    auto request = pods::eviction_of(pod, grace);
    if (!request) return request.error();
    auto answer = call_in_command(session, *std::move(request));
    if (answer) return {};
    Code code = answer.error().code;
    if (code == Code::kNotFound || code == Code::kConflict) return {};  // the Pod was replaced
    if (code != Code::kTooManyRequests) return answer.error();
    std::string refusal =
        fmt::format("pod {}/{}: {}", pod.ns(), pod.name(), answer.error().message);
    for (const Cause& cause : answer.error().causes) refusal.append(" ").append(cause.message);
    refusal = printable(refusal);
    std::fprintf(stderr, "%s; retrying\n", refusal.c_str());
    if (Status s = pause(session, pods::kEvictionRetry, deadline); !s) {
      return Error(s.error().code,
                   fmt::format("{} evicting {}; see `kubus why node/{}`", s.error().message,
                               refusal, pod.field("spec.nodeName").value_or("")));
    }
  }
}

}  // namespace

void declare_eviction_options(Options* options) {
  options->flag("force", "Also evict Pods without a controller, which nothing replaces");
  options->flag("delete-emptydir-data",
                "Also evict Pods with emptyDir volumes, whose data is lost");
  options
      ->number("grace-period", "SECONDS", "Time for containers to stop; -1: as each Pod specifies",
               -1)
      .range(-1, INT32_MAX);
}

void declare_drain_options(Options* options) {
  options->flag("ignore-daemonsets", "Leave the Pods of DaemonSets running");
  declare_eviction_options(options);
  options->text("pod-selector", "SELECTOR", "Evict only Pods with these labels");
  add_timeout_option(options, "0");
}

Status drain_node(Session& session, const std::string& node, const OptionValues& options,
                  const Deadline& deadline, bool volumes) {
  if (Status s = set_unschedulable(session, node, true); !s) return s;
  auto pods = to_evict(session, node, options);
  if (!pods) return pods.error();
  if (volumes) {
    if (Status s = move_claims(session, node, options, deadline); !s) return s;
    pods = to_evict(session, node, options);
    if (!pods) return pods.error();
  }
  warn_of_stranded(session, node, *pods);
  int64_t grace = options.number("grace-period");
  for (const Object& pod : *pods) {
    std::printf("evicting pod %s/%s\n", std::string(pod.ns()).c_str(),
                std::string(pod.name()).c_str());
    std::fflush(stdout);
    if (Status s = evict(session, pod, grace, deadline); !s) return s;
  }
  for (const Object& pod : *pods) {
    Status s = await_object(session, pod.key(), deadline,
                            [&](const Object& o) { return !o || o.uid() != pod.uid(); });
    if (!s)
      return Error(s.error().code, s.error().message + " waiting for pod " + std::string(pod.ns()) +
                                       "/" + std::string(pod.name()));
    std::printf("pod/%s evicted\n", std::string(pod.name()).c_str());
  }
  std::printf("node/%s drained\n", node.c_str());
  return {};
}

}  // namespace kubus::cli
